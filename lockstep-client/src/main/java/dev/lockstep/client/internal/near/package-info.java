/**
 * The {@code CLIENT TRACKING} connections on which primaries send invalidations to near (in-process) caches. Holds no cached values. Start
 * at {@code TrackedLane}.
 *
 * <p>The <em>lease</em> is how old the primary's last reply may be for a near cache to return a hit. A <em>tracking period</em> is the time
 * in which one connection reports every change to the values that were read over it.
 */
@NullMarked
package dev.lockstep.client.internal.near;

import org.jspecify.annotations.NullMarked;
