package dev.lockstep.drill.internal.faults;

import static dev.lockstep.drill.internal.faults.DurationRange.NO_TIME;
import static dev.lockstep.drill.internal.faults.DurationRange.millis;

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
import java.util.function.Consumer;

/**
 * Defines each kind of fault that a drill can inject into local Redis servers: its target, its duration, how it is injected and healed, and
 * its traits. A {@code Link} is the proxied network path between two parties, which can be cut or delayed.
 *
 * <p>To add a fault, add a constant at the end of {@code FaultKind}, and a row in {@code of}. No other source file changes:
 *
 * <ul>
 *   <li>{@code --faults} accepts its id, and the reports use its texts.
 *   <li>It does not become a default fault, so every seed keeps its schedule.
 *   <li>It joins {@code --faults all} and the database drill, unless a trait says otherwise.
 *   <li>Schedules and checkers know a fault only by its traits, so list all that apply. A fault without traits can be overlapped in its
 *       shard only by a {@code COMPANION} fault or a slot move.
 * </ul>
 */
public final class FaultTable {

    /**
     * The target of a fault, in a shard that the schedule draws. For the first three, the drill picks one such server before the fault
     * begins; if there is none, it reports that the fault could not be injected. A fault of several replicas also uses {@link #REPLICA},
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

    /** A property of a fault that schedules and checkers depend on. */
    public enum Trait {
        /** The shard needs a new primary, or its primary restarts. */
        DISRUPTS_PRIMARY,
        /** A replica of the same shard is affected together with the primary. */
        INCLUDES_REPLICA,
        /** The fault is healed only after another node has become primary. */
        AWAITS_FAILOVER,
        /** The primary is replaced, but keeps running. */
        OLD_PRIMARY_LIVES,
        /**
         * The fault affects at most the primary's availability, and the replicas receive all that the primary sent. A write that one
         * replica confirmed must therefore survive.
         */
        SPARES_REPLICAS,
        /** The shard may lose even the writes that all its replicas had confirmed. */
        MAY_LOSE_CONFIRMED_WRITES,
        /**
         * Servers cannot reach each other. The schedule overlaps this fault with no slot move, and with no {@link #COMPANION} fault that
         * adds latency.
         */
        PARTITION,
        /** The fault would block a slot move, so the schedule never overlaps the two. */
        BLOCKS_MOVES,
        /** The fault adds network latency, whose amount the schedule draws. */
        SLOWS_LINK,
        /** The fault removes no copy of the data, so it may overlap any other. */
        COMPANION,
        /** No other server fault may overlap this one, because it adds or removes a node, or empties a shard. */
        EXCLUSIVE,
        /** Only a cluster can have the fault. */
        CLUSTER_ONLY,
        /** The servers must support atomic slot migration, so {@link FaultKind#all} leaves the fault out. */
        ATOMIC_MIGRATION,
        /** Only the client's drill takes the fault, and {@link FaultKind#all} leaves it out. */
        CLIENT_DRILL_ONLY
    }

    interface Action {
        /**
         * Injects the fault, and returns the action that heals it. This runs on the drill's own thread, so pass slow work to
         * {@code run.inBackground}, which returns the no-op heal action of a fault that ends by itself.
         *
         * <p>The run offers:
         *
         * <ul>
         *   <li>{@code server()}: the picked {@link LocalServer}. With {@link Trait#INCLUDES_REPLICA}, {@code servers()} has both.
         *   <li>The shard's {@code primary()}, its {@code replicas()} that are currently in sync, and all its {@code otherNodes()}.
         *   <li>{@code deployment()}, which has the network links.
         *   <li>{@code setTargetName(text)}: the target's name in the report, instead of the picked server's.
         * </ul>
         */
        Runnable inject(FaultRun run);
    }

    /**
     * The definition of one fault.
     *
     * @param shortName the fault in two or three words, for a reader who knows only primaries and replicas
     * @param durationRange the range from which the schedule draws the time until healing; {@code NO_TIME} if the fault ends by itself
     */
    public record Row(String shortName, Target target, DurationRange durationRange, Action action, Set<Trait> traits) {

        private Row with(Trait... newTraits) {
            return new Row(shortName, target, durationRange, action, Set.of(newTraits));
        }

        public boolean has(Trait trait) {
            return traits.contains(trait);
        }

        public boolean appliesTo(DrillSettings.Topology topology) {
            return switch (topology) {
                case SENTINEL -> !has(Trait.CLUSTER_ONLY);
                // A cluster's shard has one replica. If that fails too, no node can take over.
                case CLUSTER -> target != Target.SENTINEL && !has(Trait.INCLUDES_REPLICA);
                // Behind an endpoint, the Sentinels simulate the managed service's internal failover, so they are not
                // targeted.
                case ENDPOINT -> !has(Trait.CLUSTER_ONLY) && target != Target.SENTINEL;
            };
        }
    }

    private static final DurationRange FEW_SECONDS = millis(1_000, 4_000);
    private static final long POLL_INTERVAL_NANOS = 20_000_000;
    private static final int PROMOTION_POLLS_PER_TRY = 300;
    private static final int MAX_PROMOTION_POLLS = 1_500;
    private static final long LOSS_WINDOW_NANOS = 300_000_000;

    private static final int MAX_SWITCHOVER_ATTEMPTS = 40;
    private static final long SWITCHOVER_RETRY_DELAY_NANOS = 500_000_000;

    private FaultTable() {}

    public static Row of(FaultKind kind) {
        return switch (kind) {
            case KILL_PRIMARY ->
                row("primary killed", Target.PRIMARY, millis(2_000, 5_000), FaultTable::kill)
                        .with(Trait.DISRUPTS_PRIMARY, Trait.AWAITS_FAILOVER, Trait.SPARES_REPLICAS);
            case FREEZE_PRIMARY ->
                row("primary paused", Target.PRIMARY, millis(3_500, 6_500), FaultTable::freeze)
                        .with(
                                Trait.DISRUPTS_PRIMARY,
                                Trait.AWAITS_FAILOVER,
                                Trait.SPARES_REPLICAS,
                                Trait.OLD_PRIMARY_LIVES);
            case PAUSE_PRIMARY ->
                row("primary paused", Target.PRIMARY, millis(100, 600), FaultTable::freeze)
                        .with(Trait.SPARES_REPLICAS);
            case RESTART_PRIMARY ->
                row("primary restarted", Target.PRIMARY, NO_TIME, FaultTable::restart)
                        .with(Trait.DISRUPTS_PRIMARY, Trait.SPARES_REPLICAS);
            case EMPTY_PRIMARY ->
                row("primary restarted empty", Target.PRIMARY, NO_TIME, FaultTable::restartEmpty)
                        .with(Trait.DISRUPTS_PRIMARY, Trait.EXCLUSIVE, Trait.MAY_LOSE_CONFIRMED_WRITES);
            case KILL_REPLICA -> row("replica killed", Target.REPLICA, FEW_SECONDS, FaultTable::kill);
            case PAUSE_REPLICA -> row("replica paused", Target.REPLICA, FEW_SECONDS, FaultTable::freeze);
            case EMPTY_REPLICA -> row("replica restarted empty", Target.REPLICA, NO_TIME, FaultTable::restartEmpty);
            case ADD_REPLICA ->
                row("replica added", Target.NEW_REPLICA, NO_TIME, FaultTable::addReplica)
                        .with(Trait.EXCLUSIVE);
            case REMOVE_REPLICA ->
                row("replica removed", Target.REPLICA, FEW_SECONDS, FaultTable::replaceReplica)
                        .with(Trait.EXCLUSIVE);
            case KILL_SENTINEL ->
                row("sentinel killed", Target.SENTINEL, FEW_SECONDS, FaultTable::kill)
                        .with(Trait.SPARES_REPLICAS, Trait.COMPANION);
            case PAUSE_SENTINEL ->
                row("sentinel paused", Target.SENTINEL, FEW_SECONDS, FaultTable::freeze)
                        .with(Trait.SPARES_REPLICAS, Trait.COMPANION);
            case CUT_APP_PRIMARY ->
                row("primary unreachable", Target.PRIMARY, FEW_SECONDS, FaultTable::cutClients)
                        .with(Trait.SPARES_REPLICAS, Trait.BLOCKS_MOVES);
            case CUT_APP_REPLICA ->
                row("replica unreachable", Target.REPLICA, FEW_SECONDS, FaultTable::cutClients)
                        .with(Trait.SPARES_REPLICAS, Trait.COMPANION);
            case CUT_PRIMARY_REPLICA ->
                row("replica partitioned", Target.REPLICA, FEW_SECONDS, FaultTable::cutReplication);
            case SLOW_APP_PRIMARY ->
                row("primary slow", Target.PRIMARY, FEW_SECONDS, FaultTable::slowClients)
                        .with(Trait.SPARES_REPLICAS, Trait.SLOWS_LINK, Trait.BLOCKS_MOVES);
            case SLOW_PRIMARY_REPLICA ->
                row("replica lagging", Target.REPLICA, FEW_SECONDS, FaultTable::slowReplication)
                        .with(Trait.SPARES_REPLICAS, Trait.SLOWS_LINK, Trait.COMPANION);
            case ISOLATE_PRIMARY ->
                row("primary isolated", Target.PRIMARY, millis(3_500, 6_500), FaultTable::isolate)
                        .with(Trait.DISRUPTS_PRIMARY, Trait.AWAITS_FAILOVER, Trait.SPARES_REPLICAS, Trait.PARTITION);
            case ISOLATE_PRIMARY_AND_REPLICA ->
                row("primary and replica isolated", Target.PRIMARY, millis(3_500, 6_500), FaultTable::isolate)
                        .with(Trait.DISRUPTS_PRIMARY, Trait.AWAITS_FAILOVER, Trait.INCLUDES_REPLICA, Trait.PARTITION);
            case KILL_PRIMARY_AND_REPLICA ->
                row("primary and replica killed", Target.PRIMARY, millis(2_000, 5_000), FaultTable::kill)
                        .with(Trait.DISRUPTS_PRIMARY, Trait.AWAITS_FAILOVER, Trait.INCLUDES_REPLICA);
            case SWITCHOVER ->
                row("planned switchover", Target.REPLICA, NO_TIME, run -> run.inBackground(() -> switchOver(run)))
                        .with(Trait.DISRUPTS_PRIMARY, Trait.SPARES_REPLICAS, Trait.OLD_PRIMARY_LIVES);
            case PROMOTE_REPLICA ->
                row("replica promoted", Target.REPLICA, NO_TIME, run -> run.inBackground(() -> promote(run)))
                        .with(
                                Trait.DISRUPTS_PRIMARY,
                                Trait.SPARES_REPLICAS,
                                Trait.OLD_PRIMARY_LIVES,
                                Trait.CLUSTER_ONLY);
            case MOVE_SLOTS ->
                row("slots moved", Target.SLOTS, NO_TIME, run -> moveSlots(run, SlotMover::moveKeyByKey))
                        .with(Trait.CLUSTER_ONLY);
            case ATOMIC_MOVE ->
                row("slots moved atomically", Target.SLOTS, NO_TIME, run -> moveSlots(run, SlotMover::moveAtomically))
                        .with(Trait.CLUSTER_ONLY, Trait.ATOMIC_MIGRATION);
            // Exclusive, because Redis would retry and complete the migration after a failover of its source.
            case CANCELLED_MOVE ->
                row("slot move cancelled", Target.SLOTS, NO_TIME, run -> moveSlots(run, SlotMover::startAndCancel))
                        .with(Trait.CLUSTER_ONLY, Trait.ATOMIC_MIGRATION, Trait.EXCLUSIVE);
            case SWALLOW_APP_PRIMARY ->
                row("traffic blackholed", Target.PRIMARY, FEW_SECONDS, FaultTable::holdClients)
                        .with(Trait.SPARES_REPLICAS);
            case LOSE_WRITES ->
                row("writes lost", Target.PRIMARY, millis(2_000, 5_000), FaultTable::loseWrites)
                        .with(Trait.DISRUPTS_PRIMARY, Trait.AWAITS_FAILOVER);
            case GUARDED_EMPTY_PRIMARY ->
                row("primary restarted empty", Target.PRIMARY, NO_TIME, FaultTable::restartGuarded)
                        .with(Trait.DISRUPTS_PRIMARY, Trait.SPARES_REPLICAS, Trait.EXCLUSIVE, Trait.CLIENT_DRILL_ONLY);
            // The same action as EMPTY_PRIMARY, but here the loss of confirmed writes counts as a violation.
            case UNGUARDED_EMPTY_PRIMARY ->
                row("primary restarted empty", Target.PRIMARY, NO_TIME, FaultTable::restartEmpty)
                        .with(Trait.DISRUPTS_PRIMARY, Trait.EXCLUSIVE, Trait.CLIENT_DRILL_ONLY);
            // Some pauses outlast the usual timeout of a call.
            case PAUSE_APP ->
                row("application paused", Target.APPLICATION, millis(1_000, 8_000), FaultTable::freezeApplication)
                        .with(Trait.SPARES_REPLICAS, Trait.COMPANION, Trait.CLIENT_DRILL_ONLY);
        };
    }

    private static Row row(String shortName, Target target, DurationRange durationRange, Action action) {
        return new Row(shortName, target, durationRange, action, Set.of());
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
        LocalProcess application = Objects.requireNonNull(
                run.context().application(), "Cannot pause the application: it does not run in a separate process");
        run.setTargetName("the application");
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
        return run.inBackground(() ->
                run.setTargetName(run.deployment().addReplica(run.primary()).name()));
    }

    private static Runnable replaceReplica(FaultRun run) {
        return run.inBackground(() -> {
            run.deployment().remove(run.server());
            run.deployment().addReplica(run.primary());
        });
    }

    private static Runnable moveSlots(FaultRun run, Consumer<SlotMover> action) {
        SlotMover mover = new SlotMover(run.context(), run.fault());
        run.setTargetName(mover.name());
        return run.inBackground(() -> action.accept(mover));
    }

    /** Cuts the links between the target servers and all other servers. Clients still reach both sides. */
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

    /** Holds back all traffic on the existing client connections, which stay open. */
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

    /**
     * Cuts the primary off from its replicas, lets it accept writes for 300 ms, and kills it. The links stay cut until the primary is
     * replaced, because the writes in transit would otherwise still arrive.
     */
    private static Runnable loseWrites(FaultRun run) {
        run.inBackground(() -> {
            linksToReplicas(run).forEach(Link::cut);
            LockSupport.parkNanos(LOSS_WINDOW_NANOS);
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
            if (polls == MAX_PROMOTION_POLLS) {
                throw new IllegalStateException("The replica was not promoted within 30 s");
            }
            if (polls % PROMOTION_POLLS_PER_TRY == 0) {
                run.server().command("CLUSTER", "FAILOVER");
            }
            LockSupport.parkNanos(POLL_INTERVAL_NANOS);
        }
    }

    /** Retries as an operator would, while the switchover is refused because the deployment is not ready. */
    private static void switchOver(FaultRun run) {
        LocalServer replica = run.server();
        try (Lockstep client = Lockstep.connect(run.deployment().uri())) {
            for (int attempt = 1; ; attempt++) {
                try {
                    client.switchover(replica.host() + ":" + replica.port());
                    return;
                } catch (SwitchoverException e) {
                    // Do not retry if the failed attempt has already changed the deployment.
                    if (e.changed() || attempt == MAX_SWITCHOVER_ATTEMPTS) {
                        throw e;
                    }
                    LockSupport.parkNanos(SWITCHOVER_RETRY_DELAY_NANOS);
                }
            }
        }
    }
}
