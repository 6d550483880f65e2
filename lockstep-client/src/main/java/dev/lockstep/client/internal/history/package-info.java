/**
 * What each session has seen, and what became of it in failovers. Sends nothing. Begin at {@code Floor}.
 */
@NullMarked
package dev.lockstep.client.internal.history;

import org.jspecify.annotations.NullMarked;
