/**
 * Copies each shard of a source as a replica would: its snapshot, and then each change of its stream exactly once.
 *
 * <p>{@link dev.lockstep.sync.internal.copy.psync.ShardCopy} is the place to begin reading. Each shard's copy has its own thread. It reads
 * the snapshot and its stream (a {@code Generation}) from the spool on disk, and keeps its progress in the shard's record in the target.
 *
 * <ul>
 *   <li>A <em>unit</em> is one command or one whole transaction of a stream.
 *   <li>A <em>poll</em> asks a shard's primary for its offset, clock and slots. The timeline of the polls dates the stream's writes.
 *   <li>A <em>suspect key</em> may differ in the target. A <em>repair</em> copies it from the source again.
 *   <li>A copy that lags adds a long grace to expiry times, so that the target does not expire a key before its renewal arrives. Its
 *       <em>stage</em> says how far it has caught up and removed the grace. Its <em>phase</em>, in the record, is a coarser form of that.
 *   <li>A promotion ends the copy without the source. It <em>suspends</em> the reception, and the <em>drain</em> applies the spools.
 *   <li>Several processes, the members, may share a copy. Each takes the slots that are assigned to it.
 * </ul>
 *
 * <p>In a Redis Cluster, a slot's <em>owner</em> is the shard that serves it right now. Its <em>holder</em> is the shard whose stream
 * <em>covers</em> it, that is, from whose stream the copy takes its writes. A <em>view</em> is one primary's report of the slots. A slot is
 * <em>staying</em> while its shard owns or imports it and does not migrate it, and <em>leaving</em> afterwards. It moves either key by key,
 * with {@code MIGRATE}, or by an <em>atomic</em> migration. A shard that has given away its last slot has <em>dissolved</em>.
 *
 * <p>A {@code RetryLaterException} ends the session. A {@code DivergenceException} causes a new full copy of one shard. A
 * {@code SlotsMovedException} says that the order between the shards' streams is unknown, and causes a new full copy of all.
 */
@NullMarked
package dev.lockstep.sync.internal.copy.psync;

import org.jspecify.annotations.NullMarked;
