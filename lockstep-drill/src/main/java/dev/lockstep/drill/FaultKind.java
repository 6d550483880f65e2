package dev.lockstep.drill;

import java.util.Arrays;
import java.util.EnumSet;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * A kind of fault. Its id is its name in lower case with dashes, such as {@code kill-primary}.
 *
 * <p>Later releases may add to this type, so a {@code switch} over it needs a {@code default}.
 */
public enum FaultKind {
    KILL_PRIMARY("killed, back after the failover", Target.PRIMARY, true),
    FREEZE_PRIMARY("frozen past a failover, then thawed", Target.PRIMARY, true),
    PAUSE_PRIMARY("frozen for less than a failover", Target.PRIMARY, false),
    RESTART_PRIMARY("killed and started again at once", Target.PRIMARY, true),
    EMPTY_PRIMARY("killed and started again at once without its data", Target.PRIMARY, true),
    KILL_REPLICA("killed, back later", Target.REPLICA, false),
    PAUSE_REPLICA("frozen, then thawed", Target.REPLICA, false),
    EMPTY_REPLICA("killed, back without its data", Target.REPLICA, false),
    ADD_REPLICA("joins", Target.NEW_REPLICA, false),
    REMOVE_REPLICA("leaves for good, another joins", Target.REPLICA, false),
    KILL_SENTINEL("killed, back later", Target.SENTINEL, false),
    PAUSE_SENTINEL("frozen, then thawed", Target.SENTINEL, false),
    CUT_APP_PRIMARY("cut off from the application", Target.PRIMARY, false),
    CUT_APP_REPLICA("cut off from the application", Target.REPLICA, false),
    CUT_PRIMARY_REPLICA("cut off from the primary", Target.REPLICA, false),
    SLOW_APP_PRIMARY("every byte from and to the application late", Target.PRIMARY, false),
    SLOW_PRIMARY_REPLICA("every byte from the primary late", Target.REPLICA, false),
    ISOLATE_PRIMARY("alone behind a partition, past a failover", Target.PRIMARY, true),
    ISOLATE_PRIMARY_AND_REPLICA("behind a partition together, past a failover", Target.PRIMARY, true),
    KILL_PRIMARY_AND_REPLICA("killed together, back after the failover", Target.PRIMARY, true),
    SWITCHOVER("made primary as planned", Target.REPLICA, true),
    PROMOTE_REPLICA("promoted while its primary lives", Target.REPLICA, true),
    MOVE_SLOTS("moved to another shard while in use", Target.SLOTS, false),
    SWALLOW_APP_PRIMARY("connections of the application swallow everything, and stay open", Target.PRIMARY, false),
    LOSE_WRITES(
            "killed 300 ms after its replicas had stopped following, back after the failover", Target.PRIMARY, true),
    GUARDED_EMPTY_PRIMARY("killed and started again without its data, through the guard", Target.PRIMARY, true),
    UNGUARDED_EMPTY_PRIMARY("killed and started again without its data, and without the guard", Target.PRIMARY, true),
    PAUSE_APP("frozen as by a garbage collection, then thawed", Target.APPLICATION, false);

    enum Target {
        PRIMARY,
        REPLICA,
        NEW_REPLICA,
        SENTINEL,
        SLOTS,
        APPLICATION
    }

    private final String what;
    private final Target target;
    private final boolean takesPrimary;

    FaultKind(String what, Target target, boolean takesPrimary) {
        this.what = what;
        this.target = target;
        this.takesPrimary = takesPrimary;
    }

    /** The name by which {@link #parse} knows it. */
    public String id() {
        return Ids.of(this);
    }

    /** What happens to its target, in a few words. */
    public String what() {
        return what;
    }

    /** The fault in two or three words, for a reader who knows only primaries and replicas. */
    String inShort() {
        return switch (this) {
            case KILL_PRIMARY -> "primary killed";
            case FREEZE_PRIMARY, PAUSE_PRIMARY -> "primary frozen";
            case RESTART_PRIMARY -> "primary restarted";
            case EMPTY_PRIMARY, GUARDED_EMPTY_PRIMARY, UNGUARDED_EMPTY_PRIMARY -> "primary loses its data";
            case KILL_REPLICA -> "replica killed";
            case PAUSE_REPLICA -> "replica frozen";
            case EMPTY_REPLICA -> "replica loses its data";
            case ADD_REPLICA -> "replica added";
            case REMOVE_REPLICA -> "replica removed";
            case KILL_SENTINEL -> "sentinel killed";
            case PAUSE_SENTINEL -> "sentinel frozen";
            case CUT_APP_PRIMARY -> "primary unreachable";
            case CUT_APP_REPLICA -> "replica unreachable";
            case CUT_PRIMARY_REPLICA -> "replica cut off";
            case SLOW_APP_PRIMARY -> "primary slow";
            case SLOW_PRIMARY_REPLICA -> "replica behind";
            case ISOLATE_PRIMARY -> "primary cut off";
            case ISOLATE_PRIMARY_AND_REPLICA -> "primary and replica cut off";
            case KILL_PRIMARY_AND_REPLICA -> "primary and replica killed";
            case SWITCHOVER -> "planned switchover";
            case PROMOTE_REPLICA -> "replica promoted";
            case MOVE_SLOTS -> "slots moved";
            case SWALLOW_APP_PRIMARY -> "connections silent";
            case LOSE_WRITES -> "writes lost";
            case PAUSE_APP -> "application frozen";
        };
    }

    Target target() {
        return target;
    }

    /** Whether the shard needs a new primary, or its primary restarts. */
    boolean takesPrimary() {
        return takesPrimary;
    }

    /** Whether a replica of the same shard is struck together with the primary. */
    boolean takesReplicaToo() {
        return this == ISOLATE_PRIMARY_AND_REPLICA || this == KILL_PRIMARY_AND_REPLICA;
    }

    /** Whether at most the primary of the shard is down or out of reach, and every replica has what it sent. */
    boolean sparesReplicas() {
        return switch (this) {
            case KILL_PRIMARY,
                    GUARDED_EMPTY_PRIMARY,
                    FREEZE_PRIMARY,
                    PAUSE_PRIMARY,
                    RESTART_PRIMARY,
                    ISOLATE_PRIMARY,
                    SWITCHOVER,
                    PROMOTE_REPLICA,
                    KILL_SENTINEL,
                    PAUSE_SENTINEL,
                    CUT_APP_PRIMARY,
                    CUT_APP_REPLICA,
                    SWALLOW_APP_PRIMARY,
                    SLOW_APP_PRIMARY,
                    SLOW_PRIMARY_REPLICA,
                    PAUSE_APP -> true;
            case EMPTY_PRIMARY,
                    UNGUARDED_EMPTY_PRIMARY,
                    KILL_REPLICA,
                    PAUSE_REPLICA,
                    EMPTY_REPLICA,
                    ADD_REPLICA,
                    REMOVE_REPLICA,
                    CUT_PRIMARY_REPLICA,
                    ISOLATE_PRIMARY_AND_REPLICA,
                    KILL_PRIMARY_AND_REPLICA,
                    MOVE_SLOTS,
                    LOSE_WRITES -> false;
        };
    }

    /** Whether servers are kept from reaching each other, which a fault of a single link would interfere with. */
    boolean isPartition() {
        return this == ISOLATE_PRIMARY || this == ISOLATE_PRIMARY_AND_REPLICA;
    }

    /** Whether it shows what the guard does. Neither fault excuses a lost write, as {@link #EMPTY_PRIMARY} does. */
    boolean isAboutGuard() {
        return this == GUARDED_EMPTY_PRIMARY || this == UNGUARDED_EMPTY_PRIMARY;
    }

    /**
     * Every fault of this kind of deployment, except the two about the guard, which must be named. {@link #PAUSE_APP} is no fault of
     * a deployment, and only a {@link Drill} has it.
     */
    public static Set<FaultKind> all(DrillSettings.Topology topology) {
        Set<FaultKind> kinds = known(topology);
        kinds.removeIf(kind -> kind.isAboutGuard() || kind == PAUSE_APP);
        return kinds;
    }

    private static Set<FaultKind> known(DrillSettings.Topology topology) {
        return Arrays.stream(values())
                .filter(kind -> kind.fits(topology))
                .collect(Collectors.toCollection(() -> EnumSet.noneOf(FaultKind.class)));
    }

    boolean fits(DrillSettings.Topology topology) {
        boolean clustered = this == PROMOTE_REPLICA || this == MOVE_SLOTS;
        return switch (topology) {
            case SENTINEL -> !clustered;
            // A cluster's shard has one replica. If that is struck too, no node can take over.
            case CLUSTER -> target != Target.SENTINEL && !takesReplicaToo();
            // The Sentinels stand for a service's own machinery, which no client sees.
            case ENDPOINT -> !clustered && target != Target.SENTINEL;
        };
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
        Set<FaultKind> known = known(topology);
        String advice = " of " + topology.withArticle() + ". Known are: all, "
                + Ids.list(known).replace(",", ", ");
        Set<FaultKind> kinds = EnumSet.noneOf(FaultKind.class);
        for (String id : list.split(",", -1)) {
            kinds.add(Ids.parse(id.strip(), known, "Unknown fault '" + id.strip() + "'" + advice));
        }
        return kinds;
    }
}
