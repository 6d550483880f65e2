package dev.lockstep.sync;

import java.time.Duration;
import java.util.List;

/**
 * The progress of a copy at one moment. Immutable.
 *
 * @param elapsed since this process started the copy
 * @param lanes one for each shard of the source. A member has those that it follows, or one named "no slots"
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
        /** The writes since the snapshot are being applied. Expiry times in the target are far later than at the source. */
        CATCH_UP,
        /** The target follows. */
        LIVE
    }

    /**
     * One source shard.
     *
     * <p>If the source is copied key by key, the snapshot stands for what rounds have read, and has no total. The offsets count the
     * bytes of the names of changed keys, for all shards together, and a unit is one read of a changed key.
     *
     * @param shard its name
     * @param snapshotBytes how much of the snapshot has been copied
     * @param snapshotTotal how large the snapshot is; -1 as long as the source has not announced it
     * @param keys how many keys of the snapshot
     * @param applied the replication offset up to which the target holds everything
     * @param written the replication offset up to which the source has written, as far as this process knows
     * @param units how many commands and transactions have been applied since the start
     * @param lagMillis how long the oldest known write has been waiting to be applied
     * @param trouble what stalls the copy or keeps it from becoming live, as text for the user; empty if nothing does
     * @param isOnlyDelayed whether the copy goes on applying writes, so that the trouble only says why it is not live yet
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
            String trouble,
            boolean isOnlyDelayed) {

        /** A shard whose trouble, if it has one, stalls the copy. */
        public Lane(
                String shard,
                Phase phase,
                long snapshotBytes,
                long snapshotTotal,
                long keys,
                long applied,
                long written,
                long units,
                long lagMillis,
                String trouble) {
            this(shard, phase, snapshotBytes, snapshotTotal, keys, applied, written, units, lagMillis, trouble, false);
        }

        /** Whether the copy makes no progress, for the reason that {@link #trouble} gives. */
        public boolean isHindered() {
            return !trouble.isEmpty() && !isOnlyDelayed;
        }

        /** How many bytes of the stream the target does not hold yet; of no meaning before the full copy is done. */
        public long lagBytes() {
            return Math.max(0, written - applied);
        }

        /** Whether the target follows, and nothing waits. */
        boolean isInStep() {
            return phase == Phase.LIVE && lagBytes() == 0 && trouble.isEmpty();
        }
    }

    /** Whether the target follows every source shard, and holds all that the source was last seen to have written. */
    public boolean isInStep() {
        return !lanes.isEmpty() && lanes.stream().allMatch(Lane::isInStep);
    }
}
