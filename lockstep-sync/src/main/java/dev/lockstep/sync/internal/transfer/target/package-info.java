/**
 * The connections to the primaries of a target, and their limits. Knows neither the source nor the state that a copy stores.
 *
 * <ul>
 *   <li>A <em>writer</em> is one set of these connections, with a client name of its own. To <em>fence</em> it is to make sure that the
 *       target executes none of its delayed requests.
 *   <li>A <em>permit</em> is a key without which a writer cannot write. It fences on a node that refuses {@code CLIENT KILL}.
 *   <li>A <em>sweep</em> is a scan that removes keys of the target, or their expiry grace.
 *   <li>The <em>expiry grace</em> is what a copy that is behind adds to expiry times, so that no key expires before its last write arrives.
 * </ul>
 */
@NullMarked
package dev.lockstep.sync.internal.transfer.target;

import org.jspecify.annotations.NullMarked;
