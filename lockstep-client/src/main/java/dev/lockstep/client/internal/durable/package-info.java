/**
 * Waits for replicas to confirm durable writes, and reports and repairs the writes that a failover has lost. Sends no application commands.
 * Start at {@code GroupCommit}.
 *
 * <p>A write is <em>confirmed</em> when enough replicas have it, and <em>lost</em> if it was acknowledged but is not in the current lineage.
 */
@NullMarked
package dev.lockstep.client.internal.durable;

import org.jspecify.annotations.NullMarked;
