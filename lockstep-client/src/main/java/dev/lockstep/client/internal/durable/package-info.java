/**
 * Confirms durable writes, and reports and repairs the writes that a failover has lost. Sends no call. Begin at {@code GroupCommit}.
 */
@NullMarked
package dev.lockstep.client.internal.durable;

import org.jspecify.annotations.NullMarked;
