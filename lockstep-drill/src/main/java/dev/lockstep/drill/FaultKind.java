package dev.lockstep.drill;

import dev.lockstep.drill.internal.faults.FaultTable;
import dev.lockstep.drill.internal.faults.FaultTable.Trait;
import dev.lockstep.drill.internal.report.EnumIds;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.Set;
import java.util.stream.Collectors;

/** A kind of fault that a drill injects. Its id is its name in lower case with dashes, such as {@code kill-primary}. */
public enum FaultKind {
    // Each constant has a row in FaultTable. Schedules depend on the order of these, so add a new one at the end.
    KILL_PRIMARY("killed, restarted after failover"),
    FREEZE_PRIMARY("paused long enough to trigger a failover"),
    PAUSE_PRIMARY("paused briefly, below the failover timeout"),
    RESTART_PRIMARY("killed and restarted immediately"),
    EMPTY_PRIMARY("killed and restarted immediately with no data"),
    KILL_REPLICA("killed, restarted later"),
    PAUSE_REPLICA("paused, then resumed"),
    EMPTY_REPLICA("killed and restarted with no data"),
    ADD_REPLICA("added as a replica"),
    REMOVE_REPLICA("removed and replaced by a new replica"),
    KILL_SENTINEL("killed, restarted later"),
    PAUSE_SENTINEL("paused, then resumed"),
    CUT_APP_PRIMARY("partitioned from the application"),
    CUT_APP_REPLICA("partitioned from the application"),
    CUT_PRIMARY_REPLICA("partitioned from the primary"),
    SLOW_APP_PRIMARY("application traffic delayed"),
    SLOW_PRIMARY_REPLICA("replication delayed"),
    ISOLATE_PRIMARY("isolated long enough to trigger a failover"),
    ISOLATE_PRIMARY_AND_REPLICA("isolated together long enough to trigger a failover"),
    KILL_PRIMARY_AND_REPLICA("killed together, restarted after failover"),
    SWITCHOVER("promoted in a planned switchover"),
    PROMOTE_REPLICA("promoted while its primary is still running"),
    MOVE_SLOTS("migrated to another shard under load"),
    SWALLOW_APP_PRIMARY("application traffic blackholed, connections left open"),
    LOSE_WRITES("killed 300 ms after replication was interrupted, restarted after failover"),
    GUARDED_EMPTY_PRIMARY("killed and restarted with no data, protected by the guard.sh startup script"),
    UNGUARDED_EMPTY_PRIMARY("killed and restarted with no data, without the guard.sh startup script"),
    PAUSE_APP("paused (simulated GC pause), then resumed"),
    /** Needs Valkey 9 or Redis 8.4, as does the next. */
    ATOMIC_MOVE("migrated atomically to another shard"),
    CANCELLED_MOVE("atomic migration to another shard started, then cancelled");

    private final String description;

    FaultKind(String description) {
        this.description = description;
    }

    /** The name that {@link #parse} accepts. */
    public String id() {
        return EnumIds.of(this);
    }

    /** What happens to its target, in a few words. */
    public String what() {
        return description;
    }

    /**
     * Every fault that applies to the topology, except those that must be selected by name, such as the two that test the guard, and
     * those that need a newer server. {@link #PAUSE_APP} is also left out: it targets the application, and only a {@link Drill} supports it.
     */
    public static Set<FaultKind> all(DrillSettings.Topology topology) {
        Set<FaultKind> kinds = applicableTo(topology);
        kinds.removeIf(kind -> FaultTable.of(kind).has(Trait.CLIENT_DRILL_ONLY)
                || FaultTable.of(kind).has(Trait.ATOMIC_MIGRATION));
        return kinds;
    }

    private static Set<FaultKind> applicableTo(DrillSettings.Topology topology) {
        return Arrays.stream(values())
                .filter(kind -> FaultTable.of(kind).appliesTo(topology))
                .collect(Collectors.toCollection(() -> EnumSet.noneOf(FaultKind.class)));
    }

    /**
     * Reads a list such as {@code kill-primary,pause-replica}, or {@code all}.
     *
     * @throws IllegalArgumentException if a name is unknown for this kind of deployment; the message lists the known ones
     */
    public static Set<FaultKind> parse(String list, DrillSettings.Topology topology) {
        if (list.strip().equals("all")) {
            return all(topology);
        }
        Set<FaultKind> known = applicableTo(topology);
        String messageSuffix = " for --topology " + topology.id() + ". Valid faults: all, "
                + EnumIds.list(known).replace(",", ", ");
        Set<FaultKind> kinds = EnumSet.noneOf(FaultKind.class);
        for (String id : list.split(",", -1)) {
            kinds.add(EnumIds.parse(id.strip(), known, "Unknown fault '" + id.strip() + "'" + messageSuffix));
        }
        return kinds;
    }
}
