package dev.lockstep.drill.internal.faults;

import static dev.lockstep.drill.internal.faults.Lasting.NO_TIME;
import static dev.lockstep.drill.internal.faults.Lasting.millis;

import dev.lockstep.client.Lockstep;
import dev.lockstep.drill.DrillSettings;
import dev.lockstep.drill.FaultKind;
import dev.lockstep.local.Link;
import dev.lockstep.local.LinkConnection;
import dev.lockstep.local.LocalProcess;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.SwitchoverException;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;

/**
 * One row for each {@link FaultKind}: what it strikes, for how long, how it begins and is healed, and its traits.
 *
 * <p>To add a fault, give it a constant at the end of {@code FaultKind}, and a row in {@link #of}. No other source file changes:
 *
 * <ul>
 *   <li>{@code --faults} takes its id, and the reports take its texts.
 *   <li>The default faults are fixed lists, so it is not among them, and every seed keeps its schedule.
 *   <li>It joins {@code --faults all} and the database drill, unless it is {@link Trait#CLIENT_DRILL_ONLY}.
 *   <li>Schedules and checkers know it only by its traits. Give it each one whose sentence is true of it. Without any, only a
 *       companion or a move of slots overlaps it in its shard.
 * </ul>
 */
public final class FaultTable {

    /**
     * What a fault strikes, in a shard that the schedule draws. For the first three, the drill picks one such server before the fault
     * begins; if there is none, it reports that the fault could not be made. A fault of several replicas takes {@link #REPLICA} too,
     * and finds them in {@code run.replicas()}.
     */
    enum Target {
        PRIMARY,
        REPLICA,
        SENTINEL,
        /** A server that the fault starts itself. */
        NEW_REPLICA,
        /** A range of slots, which the schedule draws. */
        SLOTS,
        /** The drilled client's own process. */
        APPLICATION
    }

    /** What schedules and checkers must know of a fault. */
    public enum Trait {
        /** The shard needs a new primary, or its primary restarts. */
        TAKES_PRIMARY,
        /** A replica of the same shard is struck together with the primary. */
        TAKES_REPLICA_TOO,
        /** The fault is healed only after another node has become primary. */
        AWAITS_FAILOVER,
        /** The primary is replaced, but keeps running. */
        OLD_PRIMARY_LIVES,
        /** At most the primary is down or out of reach, and every replica gets what it sent. A write that one confirmed must survive. */
        SPARES_REPLICAS,
        /** The shard may lose even the writes that all its replicas had confirmed. */
        EXCUSES_LOSS,
        /** Servers cannot reach each other. No slots move meanwhile, and no companion slows a link. */
        PARTITION,
        /** The fault would hold up a move of slots, so none runs beside it. */
        BLOCKS_MOVES,
        /** The schedule draws a delay for the fault. */
        SLOWS_LINK,
        /** The fault removes no copy of the data, so it may overlap any other. */
        COMPANION,
        /** The schedule lays no other fault of a server over this one, because it adds or removes a node, or empties a shard. */
        ALONE,
        /** Only a cluster can have the fault. */
        CLUSTER_ONLY,
        /** Only the client's drill takes the fault, and {@link FaultKind#all} leaves it out. */
        CLIENT_DRILL_ONLY
    }

    /** How a fault begins and is healed. */
    interface Action {
        /**
         * Begins the fault, and returns what heals it. This runs on the drill's own thread, so give slow work to {@code
         * run.inBackground}. That returns the healing of a fault that ends by itself.
         *
         * <p>The run offers these:
         *
         * <ul>
         *   <li>{@code server()}: the picked {@link LocalServer}. With {@link Trait#TAKES_REPLICA_TOO}, {@code servers()} has both.
         *   <li>{@code primary()} of the shard, its {@code replicas()} that are in step at the call, and all its {@code otherNodes()}.
         *   <li>{@code deployment()}, which has the links.
         *   <li>{@code name(text)}: any text by which the report shall name what was struck, instead of the picked server.
         * </ul>
         */
        Runnable begin(FaultRun run);
    }

    /**
     * @param inShort the fault in two or three words, for a reader who knows only primaries and replicas
     * @param lasting the range from which the schedule draws the time until the healing; {@code NO_TIME} if it ends by itself
     */
    public record Row(String inShort, Target target, Lasting lasting, Action action, Set<Trait> traits) {

        private Row with(Trait... all) {
            return new Row(inShort, target, lasting, action, Set.of(all));
        }

        public boolean has(Trait trait) {
            return traits.contains(trait);
        }

        public boolean fits(DrillSettings.Topology topology) {
            return switch (topology) {
                case SENTINEL -> !has(Trait.CLUSTER_ONLY);
                // A cluster's shard has one replica. If that is struck too, no node can take over.
                case CLUSTER -> target != Target.SENTINEL && !has(Trait.TAKES_REPLICA_TOO);
                // The Sentinels stand for a service's own machinery, which no client sees.
                case ENDPOINT -> !has(Trait.CLUSTER_ONLY) && target != Target.SENTINEL;
            };
        }
    }

    private static final Lasting SECONDS = millis(1_000, 4_000);
    private static final long POLL_NANOS = 20_000_000;
    private static final int PROMOTION_POLLS_PER_TRY = 300;
    private static final int PROMOTION_POLLS = 1_500;
    private static final long LOST_NANOS = 300_000_000;

    private static final int LOSS_STEPS = 30;
    private static final int SWITCHOVER_TRIES = 40;
    private static final long SWITCHOVER_PAUSE_NANOS = 500_000_000;

    private FaultTable() {}

    public static Row of(FaultKind kind) {
        return switch (kind) {
            case KILL_PRIMARY ->
                row("primary killed", Target.PRIMARY, millis(2_000, 5_000), FaultTable::kill)
                        .with(Trait.TAKES_PRIMARY, Trait.AWAITS_FAILOVER, Trait.SPARES_REPLICAS);
            case FREEZE_PRIMARY ->
                row("primary frozen", Target.PRIMARY, millis(3_500, 6_500), FaultTable::freeze)
                        .with(
                                Trait.TAKES_PRIMARY,
                                Trait.AWAITS_FAILOVER,
                                Trait.SPARES_REPLICAS,
                                Trait.OLD_PRIMARY_LIVES);
            case PAUSE_PRIMARY ->
                row("primary frozen", Target.PRIMARY, millis(100, 600), FaultTable::freeze)
                        .with(Trait.SPARES_REPLICAS);
            case RESTART_PRIMARY ->
                row("primary restarted", Target.PRIMARY, NO_TIME, FaultTable::restart)
                        .with(Trait.TAKES_PRIMARY, Trait.SPARES_REPLICAS);
            case EMPTY_PRIMARY ->
                row("primary loses its data", Target.PRIMARY, NO_TIME, FaultTable::restartEmpty)
                        .with(Trait.TAKES_PRIMARY, Trait.ALONE, Trait.EXCUSES_LOSS);
            case KILL_REPLICA -> row("replica killed", Target.REPLICA, SECONDS, FaultTable::kill);
            case PAUSE_REPLICA -> row("replica frozen", Target.REPLICA, SECONDS, FaultTable::freeze);
            case EMPTY_REPLICA -> row("replica loses its data", Target.REPLICA, NO_TIME, FaultTable::restartEmpty);
            case ADD_REPLICA ->
                row("replica added", Target.NEW_REPLICA, NO_TIME, FaultTable::addReplica)
                        .with(Trait.ALONE);
            case REMOVE_REPLICA ->
                row("replica removed", Target.REPLICA, SECONDS, FaultTable::replaceReplica)
                        .with(Trait.ALONE);
            case KILL_SENTINEL ->
                row("sentinel killed", Target.SENTINEL, SECONDS, FaultTable::kill)
                        .with(Trait.SPARES_REPLICAS, Trait.COMPANION);
            case PAUSE_SENTINEL ->
                row("sentinel frozen", Target.SENTINEL, SECONDS, FaultTable::freeze)
                        .with(Trait.SPARES_REPLICAS, Trait.COMPANION);
            case CUT_APP_PRIMARY ->
                row("primary unreachable", Target.PRIMARY, SECONDS, FaultTable::cutClients)
                        .with(Trait.SPARES_REPLICAS, Trait.BLOCKS_MOVES);
            case CUT_APP_REPLICA ->
                row("replica unreachable", Target.REPLICA, SECONDS, FaultTable::cutClients)
                        .with(Trait.SPARES_REPLICAS, Trait.COMPANION);
            case CUT_PRIMARY_REPLICA -> row("replica cut off", Target.REPLICA, SECONDS, FaultTable::cutReplication);
            case SLOW_APP_PRIMARY ->
                row("primary slow", Target.PRIMARY, SECONDS, FaultTable::slowClients)
                        .with(Trait.SPARES_REPLICAS, Trait.SLOWS_LINK, Trait.BLOCKS_MOVES);
            case SLOW_PRIMARY_REPLICA ->
                row("replica behind", Target.REPLICA, SECONDS, FaultTable::slowReplication)
                        .with(Trait.SPARES_REPLICAS, Trait.SLOWS_LINK, Trait.COMPANION);
            case ISOLATE_PRIMARY ->
                row("primary cut off", Target.PRIMARY, millis(3_500, 6_500), FaultTable::isolate)
                        .with(Trait.TAKES_PRIMARY, Trait.AWAITS_FAILOVER, Trait.SPARES_REPLICAS, Trait.PARTITION);
            case ISOLATE_PRIMARY_AND_REPLICA ->
                row("primary and replica cut off", Target.PRIMARY, millis(3_500, 6_500), FaultTable::isolate)
                        .with(Trait.TAKES_PRIMARY, Trait.AWAITS_FAILOVER, Trait.TAKES_REPLICA_TOO, Trait.PARTITION);
            case KILL_PRIMARY_AND_REPLICA ->
                row("primary and replica killed", Target.PRIMARY, millis(2_000, 5_000), FaultTable::kill)
                        .with(Trait.TAKES_PRIMARY, Trait.AWAITS_FAILOVER, Trait.TAKES_REPLICA_TOO);
            case SWITCHOVER ->
                row("planned switchover", Target.REPLICA, NO_TIME, run -> run.inBackground(() -> switchOver(run)))
                        .with(Trait.TAKES_PRIMARY, Trait.SPARES_REPLICAS, Trait.OLD_PRIMARY_LIVES);
            case PROMOTE_REPLICA ->
                row("replica promoted", Target.REPLICA, NO_TIME, run -> run.inBackground(() -> promote(run)))
                        .with(Trait.TAKES_PRIMARY, Trait.SPARES_REPLICAS, Trait.OLD_PRIMARY_LIVES, Trait.CLUSTER_ONLY);
            case MOVE_SLOTS ->
                row("slots moved", Target.SLOTS, NO_TIME, FaultTable::moveSlots).with(Trait.CLUSTER_ONLY);
            case SWALLOW_APP_PRIMARY ->
                row("connections silent", Target.PRIMARY, SECONDS, FaultTable::holdClients)
                        .with(Trait.SPARES_REPLICAS);
            case LOSE_WRITES ->
                row("writes lost", Target.PRIMARY, millis(2_000, 5_000), FaultTable::loseWrites)
                        .with(Trait.TAKES_PRIMARY, Trait.AWAITS_FAILOVER);
            case GUARDED_EMPTY_PRIMARY ->
                row("primary loses its data", Target.PRIMARY, NO_TIME, FaultTable::restartGuarded)
                        .with(Trait.TAKES_PRIMARY, Trait.SPARES_REPLICAS, Trait.ALONE, Trait.CLIENT_DRILL_ONLY);
            case UNGUARDED_EMPTY_PRIMARY ->
                row("primary loses its data", Target.PRIMARY, NO_TIME, FaultTable::restartEmpty)
                        .with(Trait.TAKES_PRIMARY, Trait.ALONE, Trait.CLIENT_DRILL_ONLY);
            // Some pauses outlast the usual timeout of a call.
            case PAUSE_APP ->
                row("application frozen", Target.APPLICATION, millis(1_000, 8_000), FaultTable::freezeApplication)
                        .with(Trait.SPARES_REPLICAS, Trait.COMPANION, Trait.CLIENT_DRILL_ONLY);
        };
    }

    private static Row row(String inShort, Target target, Lasting lasting, Action action) {
        return new Row(inShort, target, lasting, action, Set.of());
    }

    private static Runnable kill(FaultRun run) {
        run.servers().forEach(LocalServer::kill);
        return () -> run.servers().forEach(LocalServer::restart);
    }

    private static Runnable freeze(FaultRun run) {
        run.server().pause();
        return run.server()::resume;
    }

    private static Runnable freezeApplication(FaultRun run) {
        LocalProcess application =
                Objects.requireNonNull(run.context().application(), "the application has no process of its own");
        run.name("the application");
        application.pause();
        return application::resume;
    }

    /** Kills the server and starts it again. It keeps its data, since the drill's servers have append-only files. */
    private static Runnable restart(FaultRun run) {
        return run.inBackground(run.server()::restart);
    }

    private static Runnable restartEmpty(FaultRun run) {
        return run.inBackground(run.server()::restartEmpty);
    }

    private static Runnable restartGuarded(FaultRun run) {
        return run.inBackground(() -> run.context().guard().restartEmpty(run.deployment(), run.server()));
    }

    private static Runnable addReplica(FaultRun run) {
        return run.inBackground(
                () -> run.name(run.deployment().addReplica(run.primary()).name()));
    }

    private static Runnable replaceReplica(FaultRun run) {
        return run.inBackground(() -> {
            run.deployment().remove(run.server());
            run.deployment().addReplica(run.primary());
        });
    }

    private static Runnable moveSlots(FaultRun run) {
        SlotMover mover = new SlotMover(run.context(), run.fault());
        run.name(mover.name());
        return run.inBackground(mover::run);
    }

    private static Runnable isolate(FaultRun run) {
        run.deployment().border(run.servers()).forEach(Link::cut);
        return () -> run.deployment().border(run.servers()).forEach(Link::heal);
    }

    private static Runnable cutClients(FaultRun run) {
        Link link = run.deployment().clientLink(run.server());
        link.cut();
        return link::heal;
    }

    private static Runnable slowClients(FaultRun run) {
        Link link = run.deployment().clientLink(run.server());
        link.slow(run.fault().delay());
        return link::heal;
    }

    private static Runnable holdClients(FaultRun run) {
        Link link = run.deployment().clientLink(run.server());
        link.connections().forEach(LinkConnection::hold);
        return () -> link.connections().forEach(LinkConnection::release);
    }

    private static Runnable cutReplication(FaultRun run) {
        run.deployment().link(run.primary(), run.server()).cut();
        return () -> healReplication(run);
    }

    private static Runnable slowReplication(FaultRun run) {
        run.deployment().link(run.primary(), run.server()).slow(run.fault().delay());
        return () -> healReplication(run);
    }

    /** Heals the links from all nodes, since the shard may have another primary by now. */
    private static void healReplication(FaultRun run) {
        run.deployment().dataNodes().stream()
                .filter(node -> !node.equals(run.server()))
                .forEach(node -> run.deployment().link(node, run.server()).heal());
    }

    /** The links stay cut until the primary is replaced, because the writes in transit would otherwise still arrive. */
    private static Runnable loseWrites(FaultRun run) {
        run.inBackground(() -> {
            linksToReplicas(run).forEach(Link::cut);
            // In steps, so that one pause of this JVM, in which no client writes, does not use up the time.
            for (int step = 0; step < LOSS_STEPS; step++) {
                LockSupport.parkNanos(LOST_NANOS / LOSS_STEPS);
            }
            run.server().kill();
        });
        return () -> {
            linksToReplicas(run).forEach(Link::heal);
            run.server().restart();
        };
    }

    private static List<Link> linksToReplicas(FaultRun run) {
        return run.otherNodes().stream()
                .map(replica -> run.deployment().link(run.server(), replica))
                .toList();
    }

    /** CLUSTER FAILOVER pauses the primary until the replica has caught up. If that takes too long, it must be sent again. */
    private static void promote(FaultRun run) {
        for (int polls = 0; !run.hasFailedOver(); polls++) {
            if (polls == PROMOTION_POLLS) {
                throw new IllegalStateException("it was not promoted within 30 s");
            }
            if (polls % PROMOTION_POLLS_PER_TRY == 0) {
                run.server().command("CLUSTER", "FAILOVER");
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
    }

    /** Retries as an operator would, while the switchover is refused because the deployment is not ready. */
    private static void switchOver(FaultRun run) {
        LocalServer replica = run.server();
        try (Lockstep cache = Lockstep.connect(run.deployment().uri())) {
            for (int tries = 1; ; tries++) {
                try {
                    cache.switchover(replica.host() + ":" + replica.port());
                    return;
                } catch (SwitchoverException e) {
                    if (e.changed() || tries == SWITCHOVER_TRIES) {
                        throw e;
                    }
                    LockSupport.parkNanos(SWITCHOVER_PAUSE_NANOS);
                }
            }
        }
    }
}
