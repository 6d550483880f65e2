/**
 * The client drill: a workload on Lockstep and on plain Lettuce, the history of their calls, and the checkers that verify it. Start reading
 * at {@code ClientScenario}.
 *
 * <ul>
 *   <li>An <em>actor</em> is a thread of the workload. A <em>register</em> is a string key that one actor overwrites with increasing
 *       numbers.
 *   <li>A <em>session</em> is the scope of read-your-writes. A <em>rollback</em> is the loss, in a failover, of data that a session had
 *       seen.
 *   <li>A <em>durable</em> write waits for replicas. It is <em>unconfirmed</em> if the primary executed it, but too few replicas confirmed
 *       it in time.
 * </ul>
 */
@NullMarked
package dev.lockstep.drill.internal.client;

import org.jspecify.annotations.NullMarked;
