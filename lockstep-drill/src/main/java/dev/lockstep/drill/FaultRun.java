package dev.lockstep.drill;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.Link;
import dev.lockstep.local.LinkConnection;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalProcess;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.SwitchoverException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** One running fault. The constructor injects it, {@link #heal} heals it, and then the deployment recovers. */
final class FaultRun {
    private static final long POLL_NANOS = 20_000_000;
    private static final int PROMOTION_POLLS_PER_TRY = 300;
    private static final int PROMOTION_POLLS = 1_500;
    private static final long LOST_NANOS = 300_000_000;
    private static final int SWITCHOVER_TRIES = 40;
    private static final long SWITCHOVER_PAUSE_NANOS = 500_000_000;

    private final FaultContext context;
    private final LocalDeployment deployment;
    private final Fault fault;
    private final int shard;
    private final ObservedShard observedShard;

    @Nullable
    private final LocalServer target;

    /** The servers that are struck together: the target and, for some faults, a replica. */
    private final List<LocalServer> struck;

    private final int changesBefore;
    private String name = "a replica";
    private CompletableFuture<String> slowWork = CompletableFuture.completedFuture("");

    FaultRun(FaultContext context, Fault fault) {
        this.context = context;
        this.deployment = context.deployment();
        this.fault = fault;
        this.shard = fault.shard(context.observed().count());
        this.observedShard = context.observed().shard(shard);
        this.changesBefore = observedShard.changes().size();
        this.target = target();
        this.struck = struck();
        begin();
    }

    private @Nullable LocalServer target() {
        List<LocalServer> candidates = switch (fault.kind().target()) {
            case PRIMARY -> context.named(List.of(String.valueOf(observedShard.primary())));
            case REPLICA -> context.named(observedShard.nodes(NodeLane.State.REPLICA));
            case SENTINEL -> deployment.sentinels();
            case NEW_REPLICA, SLOTS, APPLICATION -> List.of();
        };
        return candidates.isEmpty()
                ? null
                : candidates.get(fault.choice(context.observed().count(), candidates.size()));
    }

    private List<LocalServer> struck() {
        if (target == null) {
            return List.of();
        }
        List<LocalServer> replicas =
                fault.kind().takesReplicaToo() ? context.named(observedShard.nodes(NodeLane.State.REPLICA)) : List.of();
        return replicas.isEmpty()
                ? List.of(target)
                : List.of(target, replicas.get(fault.choice(context.observed().count(), replicas.size())));
    }

    private LocalServer primary() {
        return context.primary(shard);
    }

    private LocalProcess application() {
        return Objects.requireNonNull(context.application(), "the application has no process of its own");
    }

    private void begin() {
        if (target == null) {
            if (fault.kind() == FaultKind.ADD_REPLICA) {
                slowly(() -> deployment.addReplica(primary()).name());
            } else if (fault.kind() == FaultKind.MOVE_SLOTS) {
                SlotMover mover = new SlotMover(context, fault);
                name = mover.name();
                slowly(mover::run);
            } else if (fault.kind() == FaultKind.PAUSE_APP) {
                name = "the application";
                application().pause();
            } else {
                slowWork = CompletableFuture.failedFuture(new IllegalStateException("there was no server to do it to"));
            }
            return;
        }
        switch (fault.kind()) {
            case KILL_PRIMARY, KILL_REPLICA, KILL_SENTINEL, KILL_PRIMARY_AND_REPLICA ->
                struck.forEach(LocalServer::kill);
            case ISOLATE_PRIMARY, ISOLATE_PRIMARY_AND_REPLICA ->
                deployment.border(struck).forEach(Link::cut);
            case FREEZE_PRIMARY, PAUSE_PRIMARY, PAUSE_REPLICA, PAUSE_SENTINEL -> target.pause();
            case RESTART_PRIMARY ->
                slowly(() -> {
                    target.restart();
                    return target.name();
                });
            case GUARDED_EMPTY_PRIMARY -> slowly(() -> context.guard().restartEmpty(deployment, target));
            case EMPTY_PRIMARY, UNGUARDED_EMPTY_PRIMARY, EMPTY_REPLICA ->
                slowly(() -> {
                    target.restartEmpty();
                    return target.name();
                });
            case REMOVE_REPLICA ->
                slowly(() -> {
                    deployment.remove(target);
                    deployment.addReplica(primary());
                    return target.name();
                });
            case CUT_APP_PRIMARY, CUT_APP_REPLICA ->
                deployment.clientLink(target).cut();
            case SWALLOW_APP_PRIMARY ->
                deployment.clientLink(target).connections().forEach(LinkConnection::hold);
            case CUT_PRIMARY_REPLICA -> deployment.link(primary(), target).cut();
            case SLOW_APP_PRIMARY -> deployment.clientLink(target).slow(fault.delay());
            case SLOW_PRIMARY_REPLICA -> deployment.link(primary(), target).slow(fault.delay());
            case LOSE_WRITES -> slowly(() -> killedAhead(target));
            case PROMOTE_REPLICA -> slowly(() -> promoted(target));
            case SWITCHOVER -> slowly(() -> switchedOver(target));
            case ADD_REPLICA, MOVE_SLOTS, PAUSE_APP -> throw new IllegalStateException(fault.kind() + " has no target");
        }
    }

    /** The links stay cut until the primary is replaced, because the writes in transit would otherwise still arrive. */
    private String killedAhead(LocalServer primary) {
        linksToReplicas(primary).forEach(Link::cut);
        LockSupport.parkNanos(LOST_NANOS);
        primary.kill();
        return primary.name();
    }

    private List<Link> linksToReplicas(LocalServer primary) {
        return deployment.dataNodes().stream()
                .filter(node -> !node.equals(primary)
                        && context.observed().shardOf(node.name())
                                == context.observed().shardOf(primary.name()))
                .map(replica -> deployment.link(primary, replica))
                .toList();
    }

    /** CLUSTER FAILOVER pauses the primary until the replica has caught up. If that takes too long, it must be sent again. */
    private String promoted(LocalServer replica) {
        for (int polls = 0; observedShard.changes().size() == changesBefore; polls++) {
            if (polls == PROMOTION_POLLS) {
                throw new IllegalStateException("it was not promoted within 30 s");
            }
            if (polls % PROMOTION_POLLS_PER_TRY == 0) {
                replica.command("CLUSTER", "FAILOVER");
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
        return replica.name();
    }

    /** Retries as an operator would, while the switchover is refused because the deployment is not ready. */
    private String switchedOver(LocalServer replica) {
        try (Lockstep cache = Lockstep.connect(deployment.uri())) {
            for (int tries = 1; ; tries++) {
                try {
                    cache.switchover(replica.host() + ":" + replica.port());
                    return replica.name();
                } catch (SwitchoverException e) {
                    if (e.changed() || tries == SWITCHOVER_TRIES) {
                        throw e;
                    }
                    LockSupport.parkNanos(SWITCHOVER_PAUSE_NANOS);
                }
            }
        }
    }

    /** Runs slow work on its own thread, so that it does not hold up other faults. */
    private void slowly(Supplier<String> work) {
        slowWork = CompletableFuture.supplyAsync(work, task -> {
            Thread thread = new Thread(task, "drill-fault");
            thread.setDaemon(true);
            thread.start();
        });
    }

    /** Whether the fault has had its effect, and so may be healed. A primary returns only after its successor has taken over. */
    boolean mayHeal() {
        return switch (fault.kind()) {
            case KILL_PRIMARY, FREEZE_PRIMARY, KILL_PRIMARY_AND_REPLICA, ISOLATE_PRIMARY, ISOLATE_PRIMARY_AND_REPLICA ->
                observedShard.changes().size() > changesBefore;
            case LOSE_WRITES -> slowWork.isDone() && observedShard.changes().size() > changesBefore;
            default -> slowWork.isDone();
        };
    }

    void heal() {
        if (target == null) {
            if (fault.kind() == FaultKind.PAUSE_APP) {
                application().resume();
            }
            return;
        }
        switch (fault.kind()) {
            case KILL_PRIMARY, KILL_REPLICA, KILL_SENTINEL, KILL_PRIMARY_AND_REPLICA ->
                struck.forEach(LocalServer::restart);
            case LOSE_WRITES -> {
                linksToReplicas(target).forEach(Link::heal);
                target.restart();
            }
            case ISOLATE_PRIMARY, ISOLATE_PRIMARY_AND_REPLICA ->
                deployment.border(struck).forEach(Link::heal);
            case FREEZE_PRIMARY, PAUSE_PRIMARY, PAUSE_REPLICA, PAUSE_SENTINEL -> target.resume();
            case CUT_APP_PRIMARY, CUT_APP_REPLICA, SLOW_APP_PRIMARY ->
                deployment.clientLink(target).heal();
            case SWALLOW_APP_PRIMARY ->
                deployment.clientLink(target).connections().forEach(LinkConnection::release);
            case CUT_PRIMARY_REPLICA, SLOW_PRIMARY_REPLICA ->
                deployment.dataNodes().stream()
                        .filter(node -> !node.equals(target))
                        .forEach(node -> deployment.link(node, target).heal());
            case RESTART_PRIMARY,
                    EMPTY_PRIMARY,
                    GUARDED_EMPTY_PRIMARY,
                    UNGUARDED_EMPTY_PRIMARY,
                    EMPTY_REPLICA,
                    ADD_REPLICA,
                    REMOVE_REPLICA,
                    PROMOTE_REPLICA,
                    SWITCHOVER,
                    MOVE_SLOTS -> {
                // these faults end by themselves
            }
            case PAUSE_APP -> throw new IllegalStateException(fault.kind() + " has no target");
        }
    }

    Fault fault() {
        return fault;
    }

    /** Why a fault that ends by itself has failed; null if it has not failed. */
    @Nullable
    Throwable failure() {
        if (!slowWork.isCompletedExceptionally()) {
            return null;
        }
        Throwable failure = slowWork.handle((name, e) -> e).join();
        return failure instanceof CompletionException && failure.getCause() != null ? failure.getCause() : failure;
    }

    int shard() {
        return shard;
    }

    String targetName() {
        ObservedShards observed = context.observed();
        if (target != null) {
            long late = fault.delay().toMillis();
            return struck.stream().map(server -> observed.label(server.name())).collect(Collectors.joining(" and "))
                    + (late == 0 ? "" : " (" + late + " ms)");
        }
        boolean named =
                slowWork.isDone() && failure() == null && !slowWork.join().isEmpty();
        return named ? observed.label(slowWork.join()) : name;
    }
}
