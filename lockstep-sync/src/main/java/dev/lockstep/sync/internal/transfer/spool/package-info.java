/**
 * Buffers a source shard's snapshot and replication stream on disk until the target has applied them.
 *
 * <p>Handles disk space and corruption, but does not interpret the bytes.
 */
@NullMarked
package dev.lockstep.sync.internal.transfer.spool;

import org.jspecify.annotations.NullMarked;
