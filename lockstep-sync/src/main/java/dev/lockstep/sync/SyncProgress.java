package dev.lockstep.sync;

import dev.lockstep.topology.Message;
import java.time.Duration;
import java.util.List;

/**
 * A snapshot of the progress of a {@link Sync}. Immutable.
 *
 * @param elapsed the time since this process started the copy
 * @param lanes the progress of each source shard. If several processes share the copy, only this process's shards, or one entry named "no
 *     slots"
 */
public record SyncProgress(Duration elapsed, List<Lane> lanes) {

    public SyncProgress {
        lanes = List.copyOf(lanes);
    }

    /** The phase of one source shard's copy. */
    public enum Phase {
        /** The copy connects, or waits for a snapshot. */
        CONNECTING,
        /** Its snapshot is being copied. */
        FULL_COPY,
        /** The writes since the snapshot are being applied. Expiry times in the target are temporarily far later than at the source. */
        CATCH_UP,
        /** The target has caught up, and applies writes as they arrive. */
        LIVE
    }

    /**
     * The progress of one source shard.
     *
     * <p>In a key-by-key copy, the snapshot figures count what full scans have read, and have no total. The offsets count the bytes of the
     * names of changed keys, over all shards, and a unit is one read of a changed key.
     *
     * @param shard the shard's name
     * @param snapshotBytes the snapshot bytes copied
     * @param snapshotTotal the size of the snapshot; -1 until the source has announced it
     * @param keys the snapshot keys copied
     * @param applied the replication offset up to which the target has everything
     * @param written the source's last known replication offset
     * @param units the commands and transactions applied since the start
     * @param lagMillis the age of the oldest write that the source's primary has and the target lacks
     * @param problem a message that says what stalls the copy or keeps it from becoming live; empty if nothing does
     * @param isOnlyDelayed whether writes are still being applied, so that {@code problem} only explains why the copy is not live yet
     * @param problemMessage <b>Internal:</b> {@code problem} in a form that can be translated
     * @param awaitsSnapshot whether the shard, in the phase {@code CONNECTING}, is connected and waits for the source's snapshot
     */
    public record Lane(
            String shard,
            Phase phase,
            long snapshotBytes,
            long snapshotTotal,
            long keys,
            long applied,
            long written,
            long units,
            long lagMillis,
            String problem,
            boolean isOnlyDelayed,
            Message problemMessage,
            boolean awaitsSnapshot) {

        /** Whether the copy makes no progress, for the reason that {@link #problem} gives. */
        public boolean isHindered() {
            return !problem.isEmpty() && !isOnlyDelayed;
        }

        /** How many bytes of the stream the target does not hold yet; of no meaning before the full copy is done. */
        public long lagBytes() {
            return Math.max(0, written - applied);
        }

        /** Whether the shard is live, with no lag and no problem. */
        boolean isInStep() {
            return phase == Phase.LIVE && lagBytes() == 0 && problem.isEmpty();
        }
    }

    /** Whether the target follows every source shard, and holds all that the source was last seen to have written. */
    public boolean isInStep() {
        return !lanes.isEmpty() && lanes.stream().allMatch(Lane::isInStep);
    }
}
