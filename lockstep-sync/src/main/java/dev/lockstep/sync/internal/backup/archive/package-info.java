/**
 * The on-disk format of a backup, with its readers and writers. See docs/internals/backup.md.
 *
 * <p>Data and time are stored separately. A <em>run</em> holds one shard's snapshot and the replication stream after it, addressed by
 * offset. An <em>increment</em> is one file of that stream. A <em>moment</em> records each shard's replication position at one time,
 * whether or not that data has arrived; users know it as a restore point. Only the reader joins the two: a moment is restorable if runs
 * contain all its positions. So no crash or failover can leave a moment that points to wrong data.
 *
 * <p>A <em>periodic</em> moment is recorded every second. A named one is either <em>exact</em> (consistent across shards, and taken on
 * request), or precedes an <em>incident</em>, in which the source lost keys. The moments before the largest losses are <em>pinned</em>:
 * they do not expire until the user releases them. A <em>segment</em> is a sequence of restorable moments that need the same runs.
 *
 * <p>A run's <em>index</em> lists its data files, and its <em>lineage</em>: the successive replication IDs. A file is <em>closed</em> once
 * the index has its size and checksum; only the last increment may be <em>open</em>. After each fsync, the writer appends a <em>marker</em>
 * line with the offset and a checksum of the file so far, so that an open or damaged increment is usable up to a marker.
 * <em>Format 1</em> is the older format, which is still read. It has no markers.
 */
@NullMarked
package dev.lockstep.sync.internal.backup.archive;

import org.jspecify.annotations.NullMarked;
