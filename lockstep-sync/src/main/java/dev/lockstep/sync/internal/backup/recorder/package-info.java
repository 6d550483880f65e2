/**
 * Runs a continuous backup: replicates each source shard into a folder, records a restore point every second, and deletes expired data.
 *
 * <p>The package {@code archive} defines the terms. In short, a <em>run</em> is a shard's snapshot with its stream, in files called
 * <em>increments</em>. A <em>moment</em> has all shards' positions at one time, and is <em>restorable</em> once runs contain them. A
 * <em>spool</em> buffers what arrives from the source, and a <em>unit</em> is a command or a transaction.
 */
@NullMarked
package dev.lockstep.sync.internal.backup.recorder;

import org.jspecify.annotations.NullMarked;
