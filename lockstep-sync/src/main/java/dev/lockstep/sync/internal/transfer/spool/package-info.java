/**
 * Buffers what a source shard sends. Handles disk space and corruption, but does not interpret the bytes.
 *
 * <ul>
 *   <li>The <em>spool</em> holds a shard's snapshot and replication stream on disk until the target has applied them.
 *   <li>A <em>generation</em> is one snapshot in the spool, with the stream that follows it.
 * </ul>
 */
@NullMarked
package dev.lockstep.sync.internal.transfer.spool;

import org.jspecify.annotations.NullMarked;
