/**
 * Links (single connections to one server): opening them, batching their writes, and detecting their failure. Independent of the lanes that
 * own them. Start at {@code NodeLink}.
 */
@NullMarked
package dev.lockstep.client.internal.link;

import org.jspecify.annotations.NullMarked;
