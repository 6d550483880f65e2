package dev.lockstep.drill;

import dev.lockstep.drill.CopyDrillSettings.Kind;
import dev.lockstep.drill.internal.report.EnumIds;
import java.util.EnumSet;
import java.util.Set;

/** A kind of fault in a copy drill. Its id is its name in lower case with dashes, such as {@code kill-copier}. */
public enum CopyFault {
    // Each constant has a row in CopyFaultTable. Plans depend on the order of these, so add a new one at the end.
    KILL_COPIER("sync process: killed with SIGKILL and restarted"),
    CUT_COPIER("sync process: all connections to the source or the target dropped"),
    KILL_SOURCE("source primary: killed, restarted after failover"),
    LOSE_SOURCE("source primary: killed before its latest writes were replicated"),
    FREEZE_SOURCE("source node: paused, then resumed"),
    KILL_TARGET("target primary: killed, restarted after failover"),
    LOSE_TARGET("target primary: killed, restarted immediately without its latest writes"),
    FREEZE_TARGET("target node: paused, then resumed"),
    MOVE_TARGET_SLOTS("target: slots migrated to another shard"),
    MOVE_SOURCE_SLOTS("source: slots migrated to another shard"),
    REWIND_SOURCE("source primary: killed, restarted immediately without its latest writes"),
    EMPTY_SOURCE("source primary: killed, restarted empty while writes are paused"),
    EXCHANGE_SOURCE("source: replaced by another deployment with different data"),
    /** Only in a drill without PSYNC, as are the next two. */
    BREAK_FEED("sync process: change notification connection dropped"),
    FLUSH_SOURCE("source: database flushed"),
    SWAP_SOURCE("source: two databases swapped"),
    /** Only in a drill with several members, as are the next three. */
    KILL_MEMBER("one sync process: killed with SIGKILL, restarted with its spool directory intact"),
    REPLACE_MEMBER("one sync process: killed with SIGKILL, restarted with an empty spool directory"),
    FREEZE_MEMBER("one sync process: paused, then resumed"),
    SUPERSEDE_MEMBER("one sync process: paused, then resumed after a new process replaced it"),
    /** Needs Valkey 9 or Redis 8.4, as do the next three. */
    ATOMIC_SOURCE_MOVE("source: atomic slot migration"),
    CANCELLED_SOURCE_MOVE("source: atomic slot migration cancelled after the snapshot"),
    ATOMIC_TARGET_MOVE("target: atomic slot migration"),
    CANCELLED_TARGET_MOVE("target: atomic slot migration cancelled after the snapshot"),
    /** Outlasts the TTL of keys that are renewed meanwhile, as do the next four. */
    PAUSE_SOURCE_REPLICAS("source replicas: paused to cause replication lag"),
    SLOW_SOURCE_LINK("network delay between the source and the sync process"),
    PAUSE_TARGET("target primaries: paused, so that pending writes accumulate on disk"),
    SLOW_TARGET_LINK("network delay between the sync process and the target"),
    STOP_COPIER("sync process: killed with SIGKILL, restarted a few seconds later"),
    /** Ends the drill, in place of the cut-over. */
    RESHARD_AND_PROMOTE("source: all servers killed during a resharding, and the target promoted");

    private static final String ALL_ID = "all";
    private static final String DEFAULTS_ID = "usual";

    private final String description;

    CopyFault(String description) {
        this.description = description;
    }

    /** The name that {@link #parse} accepts. */
    public String id() {
        return EnumIds.of(this);
    }

    /** What happens, in a few words. */
    public String what() {
        return description;
    }

    /** Whether the fault applies to a copy between these kinds of deployments. */
    public boolean appliesTo(Kind from, Kind to) {
        return switch (this) {
            case LOSE_SOURCE, PAUSE_SOURCE_REPLICAS -> from != Kind.STANDALONE;
            case MOVE_TARGET_SLOTS, ATOMIC_TARGET_MOVE, CANCELLED_TARGET_MOVE -> to == Kind.CLUSTER;
            case MOVE_SOURCE_SLOTS, ATOMIC_SOURCE_MOVE, CANCELLED_SOURCE_MOVE, RESHARD_AND_PROMOTE ->
                from == Kind.CLUSTER;
            default -> true;
        };
    }

    /** The faults that a drill can draw from. A drill without PSYNC, or with several members, has a fixed set instead. */
    static Set<CopyFault> all() {
        return EnumSet.complementOf(EnumSet.range(BREAK_FEED, SUPERSEDE_MEMBER));
    }

    /** The default faults. Never add to them: that would change the schedule of every seed. */
    static Set<CopyFault> defaults() {
        return EnumSet.of(
                KILL_COPIER,
                CUT_COPIER,
                KILL_SOURCE,
                LOSE_SOURCE,
                FREEZE_SOURCE,
                KILL_TARGET,
                LOSE_TARGET,
                FREEZE_TARGET,
                MOVE_TARGET_SLOTS,
                MOVE_SOURCE_SLOTS,
                REWIND_SOURCE);
    }

    /**
     * Reads a list such as {@code kill-copier,kill-source}, or {@code all}. In a list, {@code usual} stands for the default faults.
     * Atomic migrations must be named, since they need a newer server, and so must the promotion, since it ends the drill.
     *
     * @throws IllegalArgumentException if a name is unknown; the message lists the known ones
     */
    public static Set<CopyFault> parse(String list) {
        if (list.strip().equals(ALL_ID)) {
            Set<CopyFault> onAnyServer = all();
            onAnyServer.removeAll(EnumSet.range(ATOMIC_SOURCE_MOVE, CANCELLED_TARGET_MOVE));
            onAnyServer.remove(RESHARD_AND_PROMOTE);
            return onAnyServer;
        }
        Set<CopyFault> faults = EnumSet.noneOf(CopyFault.class);
        for (String id : list.split(",", -1)) {
            faults.addAll(id.strip().equals(DEFAULTS_ID) ? defaults() : Set.of(parseOne(id.strip())));
        }
        return faults;
    }

    private static CopyFault parseOne(String id) {
        return EnumIds.parse(
                id,
                all(),
                "Unknown fault '" + id + "' for a sync drill. Valid faults: " + ALL_ID + ", " + DEFAULTS_ID + ", "
                        + EnumIds.list(all()));
    }
}
