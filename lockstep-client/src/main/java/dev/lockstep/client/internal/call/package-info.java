/**
 * Calls: application commands with their policy and deadline. Independent of shards and connections. Start at {@code Call}.
 *
 * <ul>
 *   <li>A call is <em>held</em> while it is queued, in order, for lack of a primary.
 * </ul>
 */
@NullMarked
package dev.lockstep.client.internal.call;

import org.jspecify.annotations.NullMarked;
