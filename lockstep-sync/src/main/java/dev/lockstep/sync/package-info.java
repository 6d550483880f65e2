/**
 * Keeps one Redis deployment identical to another, whatever their topologies and sharding, and verifies the result.
 *
 * <p>Each source shard sends a snapshot and then a command stream. Both are buffered on disk as they arrive, split without being decoded,
 * and applied to the target together with their replication position. An interrupted copy therefore resumes from the position stored in the
 * target.
 */
@NullMarked
package dev.lockstep.sync;

import org.jspecify.annotations.NullMarked;
