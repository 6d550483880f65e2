package dev.lockstep.drill.internal.faults;

import dev.lockstep.drill.NodeLane;
import dev.lockstep.drill.internal.faults.FaultTable.Trait;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalServer;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** One running fault, with the servers that it strikes. {@link FaultTable} says how it begins and is healed. */
final class FaultRun {

    private final FaultContext context;
    private final Fault fault;
    private final int shard;
    private final ObservedShard observedShard;
    private final int changesBefore;
    private final List<LocalServer> servers = new ArrayList<>();
    private volatile @Nullable String name;
    private CompletableFuture<?> background = CompletableFuture.completedFuture(null);
    private Runnable healing = () -> {};

    private FaultRun(FaultContext context, Fault fault) {
        this.context = context;
        this.fault = fault;
        this.shard = fault.shard(context.observed().count());
        this.observedShard = context.observed().shard(shard);
        this.changesBefore = observedShard.changes().size();
    }

    /** Picks the servers, and injects the fault. */
    static FaultRun begin(FaultContext context, Fault fault) {
        FaultRun run = new FaultRun(context, fault);
        if (run.pickServers()) {
            run.healing = fault.row().action().begin(run);
        } else {
            run.background =
                    CompletableFuture.failedFuture(new IllegalStateException("there was no server to do it to"));
        }
        return run;
    }

    /** Returns false if the fault needs a server, and there is none. */
    private boolean pickServers() {
        List<LocalServer> replicas = replicas();
        boolean found = switch (fault.row().target()) {
            case PRIMARY -> pick(context.named(List.of(String.valueOf(observedShard.primary()))));
            case REPLICA -> pick(replicas);
            case SENTINEL -> pick(deployment().sentinels());
            case NEW_REPLICA, SLOTS, APPLICATION -> true;
        };
        if (found && fault.has(Trait.TAKES_REPLICA_TOO)) {
            pick(replicas);
        }
        return found;
    }

    private boolean pick(List<LocalServer> candidates) {
        if (candidates.isEmpty()) {
            return false;
        }
        servers.add(candidates.get(fault.choice(context.observed().count(), candidates.size())));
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

    /** The server that the fault strikes. */
    LocalServer server() {
        return servers.get(0);
    }

    /** That server, and the replica that some faults strike together with it. */
    List<LocalServer> servers() {
        return servers;
    }

    /** The present or last primary of the shard. */
    LocalServer primary() {
        return context.primary(shard);
    }

    /** The replicas of the shard that are in step now. */
    List<LocalServer> replicas() {
        return context.named(observedShard.nodes(NodeLane.State.REPLICA));
    }

    /** The data nodes of the struck server's shard besides that server, in any state. */
    List<LocalServer> otherNodes() {
        ObservedShards observed = context.observed();
        return deployment().dataNodes().stream()
                .filter(node ->
                        !node.equals(server()) && observed.shardOf(node.name()) == observed.shardOf(server().name()))
                .toList();
    }

    /** Says for the report what the fault strikes, if that is not just the picked server. */
    void name(String target) {
        name = target;
    }

    /** Runs slow work on its own thread, so that it does not hold up other faults. Returns a healing that does nothing. */
    Runnable inBackground(Runnable work) {
        background = CompletableFuture.runAsync(work, task -> Daemons.start("drill-fault", task));
        return () -> {};
    }

    /** Whether the shard has changed its primary since the fault began. */
    boolean hasFailedOver() {
        return observedShard.changes().size() > changesBefore;
    }

    /** Whether the fault has had its effect, and so may be healed. */
    boolean mayHeal() {
        return background.isDone() && (!fault.has(Trait.AWAITS_FAILOVER) || hasFailedOver());
    }

    void heal() {
        healing.run();
    }

    /** Why a fault that ends by itself has failed; null if it has not failed. */
    @Nullable
    Throwable failure() {
        if (!background.isCompletedExceptionally()) {
            return null;
        }
        Throwable failure = background.handle((nothing, e) -> e).join();
        return failure instanceof CompletionException && failure.getCause() != null ? failure.getCause() : failure;
    }

    String targetName() {
        ObservedShards observed = context.observed();
        if (name != null || servers.isEmpty()) {
            return observed.label(Objects.requireNonNullElse(name, "a replica"));
        }
        long late = fault.delay().toMillis();
        return servers.stream().map(server -> observed.label(server.name())).collect(Collectors.joining(" and "))
                + (late == 0 ? "" : " (" + late + " ms)");
    }
}
