/**
 * Starts a copy by PSYNC or key by key, and ends it by a cut-over.
 */
@NullMarked
package dev.lockstep.sync.internal.copy;

import org.jspecify.annotations.NullMarked;
