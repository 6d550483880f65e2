/**
 * What copies, backups and comparisons share: connections, the two ends, and the way from one to the other. It names none of them.
 *
 * <p>A <em>copy</em> is a sync job from a <em>source</em> deployment to a <em>target</em>. A <em>load</em> writes files into a target.
 *
 * <p>A {@code nanoClock} gives monotonic nanoseconds, and a {@code wallClockMillis} the milliseconds since 1970.
 */
package dev.lockstep.sync.internal.transfer;
