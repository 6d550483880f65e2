package dev.lockstep.drill.internal.faults;

import dev.lockstep.drill.NodeLane;
import dev.lockstep.drill.internal.faults.FaultTable.Trait;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalServer;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * One execution of a fault in a drill. It picks the affected servers, and passes itself to the fault's action from {@code FaultTable}. That
 * action, such as killing {@code server()}, returns the action that heals the fault, such as a restart.
 */
final class FaultRun {

    private final FaultContext context;
    private final Fault fault;
    private final int shard;
    private final ObservedShard observedShard;

    private final int primaryChangesAtStart;
    private final List<LocalServer> servers = new ArrayList<>();
    private volatile @Nullable String customTargetName;
    private CompletableFuture<?> backgroundTask = CompletableFuture.completedFuture(null);
    private Runnable healAction = () -> {};

    private FaultRun(FaultContext context, Fault fault) {
        this.context = context;
        this.fault = fault;
        this.shard = fault.shard(context.observed().shardCount());
        this.observedShard = context.observed().shard(shard);
        this.primaryChangesAtStart = observedShard.changes().size();
    }

    static FaultRun inject(FaultContext context, Fault fault) {
        FaultRun run = new FaultRun(context, fault);
        if (run.pickServers()) {
            run.healAction = fault.definition().action().inject(run);
        } else {
            run.backgroundTask = CompletableFuture.failedFuture(
                    new IllegalStateException("The drill found no running server to apply it to"));
        }
        return run;
    }

    /** Returns false if the fault needs a server, and there is none. */
    private boolean pickServers() {
        List<LocalServer> replicas = replicas();
        boolean found = switch (fault.definition().target()) {
            case PRIMARY -> pick(context.nodesNamed(List.of(String.valueOf(observedShard.primary()))));
            case REPLICA -> pick(replicas);
            case SENTINEL -> pick(deployment().sentinels());
            case NEW_REPLICA, SLOTS, APPLICATION -> true;
        };
        if (found && fault.has(Trait.INCLUDES_REPLICA)) {
            pick(replicas);
        }
        return found;
    }

    private boolean pick(List<LocalServer> candidates) {
        if (candidates.isEmpty()) {
            return false;
        }
        servers.add(candidates.get(fault.targetIndex(context.observed().shardCount(), candidates.size())));
        return true;
    }

    FaultContext context() {
        return context;
    }

    LocalDeployment deployment() {
        return context.deployment();
    }

    Fault fault() {
        return fault;
    }

    int shard() {
        return shard;
    }

    LocalServer server() {
        return servers.getFirst();
    }

    /** The target server, and the replica that some faults affect together with it. */
    List<LocalServer> servers() {
        return servers;
    }

    /** The present or last primary of the shard. */
    LocalServer primary() {
        return context.primary(shard);
    }

    /** The replicas of the shard that are in sync now. */
    List<LocalServer> replicas() {
        return context.nodesNamed(observedShard.nodes(NodeLane.State.REPLICA));
    }

    /** The other data nodes of the target server's shard, in any state. */
    List<LocalServer> otherNodes() {
        ObservedShards observed = context.observed();
        return deployment().dataNodes().stream()
                .filter(node ->
                        !node.equals(server()) && observed.shardOf(node.name()) == observed.shardOf(server().name()))
                .toList();
    }

    /** Sets the name of the fault's target in the report, if that is not just the picked server. */
    void setTargetName(String target) {
        customTargetName = target;
    }

    /** Runs slow work on its own thread, so that it does not delay other faults. Returns a no-op heal action. */
    Runnable inBackground(Runnable work) {
        backgroundTask = CompletableFuture.runAsync(work, task -> Daemons.start("drill-fault", task));
        return () -> {};
    }

    /** Whether the shard has changed its primary since the fault began. */
    boolean hasFailedOver() {
        return observedShard.changes().size() > primaryChangesAtStart;
    }

    /** Whether the fault has had its effect, and so may be healed. */
    boolean mayHeal() {
        return backgroundTask.isDone() && (!fault.has(Trait.AWAITS_FAILOVER) || hasFailedOver());
    }

    void heal() {
        healAction.run();
    }

    /** Why the fault's background work failed, or why no target was found; null if nothing has failed. */
    @Nullable
    Throwable failure() {
        return backgroundTask.isCompletedExceptionally() ? backgroundTask.exceptionNow() : null;
    }

    /** Describes the fault's target for the report, with any latency that the fault adds. */
    String targetName() {
        ObservedShards observed = context.observed();
        if (customTargetName != null || servers.isEmpty()) {
            return observed.label(Objects.requireNonNullElse(customTargetName, "a replica"));
        }
        long delayMillis = fault.delay().toMillis();
        return servers.stream().map(server -> observed.label(server.name())).collect(Collectors.joining(" and "))
                + (delayMillis == 0 ? "" : " (" + delayMillis + " ms)");
    }
}
