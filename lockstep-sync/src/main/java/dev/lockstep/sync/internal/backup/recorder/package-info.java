/** Runs a continuous backup: replicates each source shard into a folder, records a restore point every second, and deletes expired data. */
@NullMarked
package dev.lockstep.sync.internal.backup.recorder;

import org.jspecify.annotations.NullMarked;
