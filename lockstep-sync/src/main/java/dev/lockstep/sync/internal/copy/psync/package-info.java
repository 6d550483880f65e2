/**
 * Copies each shard of a source as a replica would: its snapshot, and then each change of its stream exactly once.
 *
 * <p>{@link dev.lockstep.sync.internal.copy.psync.ShardCopy} is the place to begin reading. In a Redis Cluster,
 * {@link dev.lockstep.sync.internal.copy.psync.SlotCoverage} orders the shards' streams while slots move.
 *
 * <p>A <em>suspect key</em> may differ in the target. A <em>repair</em> copies it from the source again.
 *
 * <p>A slot's <em>owner</em> is the shard that serves it in the cluster right now. Its <em>holder</em> is the shard whose stream
 * <em>covers</em> it, that is, from whose stream the copy takes its writes.
 */
@NullMarked
package dev.lockstep.sync.internal.copy.psync;

import org.jspecify.annotations.NullMarked;
