/**
 * Waits for replicas to confirm durable writes, and reports and repairs the writes that a failover has lost. Sends no application commands.
 * Start at {@code GroupCommit}.
 */
@NullMarked
package dev.lockstep.client.internal.durable;

import org.jspecify.annotations.NullMarked;
