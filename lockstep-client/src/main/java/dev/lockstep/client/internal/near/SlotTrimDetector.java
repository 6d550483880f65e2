package dev.lockstep.client.internal.near;

import dev.lockstep.topology.internal.InfoText;

/**
 * Detects from a primary's {@code CLUSTER INFO} that an atomic slot migration may have taken keys away without invalidating them. Redis
 * deletes (trims) migrated keys gradually, and invalidates each only then. Valkey does both at once, and has none of these fields.
 */
final class SlotTrimDetector {

    private static final String PREFIX = "cluster_slot_migration_";

    private boolean trimsGradually;
    private long activeTasks;
    private long trimJobs;

    /** False before the first reply. */
    boolean trimsGradually() {
        return trimsGradually;
    }

    /** Returns whether slots may have left since the previous reply. */
    boolean update(InfoText info) {
        long tasksBefore = activeTasks;
        long jobsBefore = trimJobs;
        trimsGradually = info.field(PREFIX + "active_tasks") != null;
        activeTasks = count(info, "active_tasks");
        trimJobs = count(info, "active_trim_running")
                + count(info, "stats_active_trim_completed")
                + count(info, "stats_active_trim_cancelled");
        // A task can begin and end between two replies, and its trim job is not counted while writes are paused.
        return activeTasks < tasksBefore || trimJobs != jobsBefore;
    }

    private static long count(InfoText info, String name) {
        return info.number(PREFIX + name, 0);
    }
}
