package dev.lockstep.drill.internal.faults;

import dev.lockstep.drill.DrillEndpoint;
import dev.lockstep.drill.DrillListener;
import dev.lockstep.drill.DrillSettings;
import dev.lockstep.drill.FaultKind;
import dev.lockstep.drill.NodeLane;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalProcess;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalRedisException;
import dev.lockstep.local.LocalServer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The Redis servers of a drill. Starts and observes them, drives the fault injection, and waits for recovery.
 */
public final class DrilledServers implements DrillRunner.Resource {
    public static final String PASSWORD = "drill";

    private static final long TICK_NANOS = 20_000_000;
    private static final long PROGRESS_INTERVAL_NANOS = 1_000_000_000;
    private static final long RECOVERY_TIMEOUT_NANOS = 60_000_000_000L;

    private final DrillSettings.Topology topology;
    private final LocalDeployment deployment;
    private final GuardScript guard;

    private final DrillClock clock;
    private final DrillListener listener;
    private final ObservedShards observed;

    private final ServerPoller poller;
    private final StrayReplicas strayReplicas;
    private final SlotPlacement placement;

    private final Map<String, CallCount> lastReportedCounts = new HashMap<>();
    /** The simulated proxy or managed service in front of the servers; null if clients connect without it. */
    private @Nullable SimulatedEndpoints endpoints;

    private long lastProgressNanos;

    private DrilledServers(
            DrillSettings.Topology topology,
            LocalDeployment deployment,
            GuardScript guard,
            DrillClock clock,
            DrillListener listener) {
        this.topology = topology;
        this.deployment = deployment;
        this.guard = guard;
        this.clock = clock;

        this.listener = listener;
        this.observed = new ObservedShards(Schedule.shards(topology));
        this.poller = new ServerPoller(deployment, observed, this::nowNanos);
        this.strayReplicas = new StrayReplicas(deployment, observed, this::reportFault);
        this.placement = SlotOwners.assignShards(deployment, observed);
    }

    /** @param serverBin null for the bundled server */
    public static DrilledServers start(
            DrillSettings.Topology topology,
            Set<FaultKind> faults,
            @Nullable Path serverBin,
            DrillClock clock,
            DrillListener listener) {
        return start(builderFor(topology).links(true), topology, faults, serverBin, clock, listener);
    }

    /** Starts the servers of a client drill. The demo delays only replication, and so needs no address but 127.0.0.1. */
    public static DrilledServers start(DrillSettings settings, DrillClock clock, DrillListener listener) {
        LocalRedis builder =
                builderFor(settings.topology()).links(!settings.isDemo()).replicationLinks(true);
        return start(builder, settings.topology(), settings.faults(), settings.serverBin(), clock, listener);
    }

    private static DrilledServers start(
            LocalRedis builder,
            DrillSettings.Topology topology,
            Set<FaultKind> faults,
            @Nullable Path serverBin,
            DrillClock clock,
            DrillListener listener) {
        builder.password(PASSWORD);
        if (serverBin != null) {
            builder.serverBin(serverBin);
        }
        if (faults.stream().anyMatch(kind -> FaultTable.of(kind).has(FaultTable.Trait.ATOMIC_MIGRATION))) {
            enableAtomicMigration(builder);
        }
        LocalDeployment deployment = builder.start();
        try {
            return new DrilledServers(topology, deployment, new GuardScript(serverBin, PASSWORD), clock, listener);
        } catch (RuntimeException e) {
            deployment.close();
            throw e;
        }
    }

    /** Lets faults hold an atomic slot migration. Throws if the plan's server has none. */
    public static void enableAtomicMigration(LocalRedis plan) {
        if (!plan.supportsAtomicMigration()) {
            throw new LocalRedisException(
                    "Atomic slot migration faults require Valkey 9 or Redis 8.4. Specify such a server with"
                            + " --server-bin");
        }
        plan.config("enable-debug-command", "local");
    }

    private static LocalRedis builderFor(DrillSettings.Topology topology) {
        return switch (topology) {
            case SENTINEL, ENDPOINT -> LocalRedis.sentinel().replicas(2);
            case CLUSTER ->
                // A primary that is replaced while slots leave it rejoins as a replica only if replica migration is
                // allowed. It may then follow another shard, which StrayReplicas corrects. The high barrier keeps all
                // other replicas from migrating.
                LocalRedis.cluster()
                        .shards(Schedule.shards(topology))
                        .replicas(1)
                        .config("cluster-allow-replica-migration", "yes")
                        .config("cluster-migration-barrier", "100");
        };
    }

    /** Puts a simulated service endpoint in front of the servers. Returns the URIs for its clients. */
    public List<String> openEndpoints(DrillEndpoint endpoint) {
        endpoints = new SimulatedEndpoints(
                EndpointModel.of(endpoint.id()), deployment, observed.shard(0), this::reportFault);
        endpoints.open();
        return endpoints.uris();
    }

    public DrillClock clock() {
        return clock;
    }

    public long nowNanos() {
        return clock.nowNanos();
    }

    private void reportFault(String description) {
        listener.onFault(nowNanos(), description);
    }

    /** Reports the calls since the last report, once a second at most. */
    public void reportProgress(long lengthNanos, Supplier<List<CallCount>> counts) {
        long nowNanos = nowNanos();
        if (nowNanos - lastProgressNanos >= PROGRESS_INTERVAL_NANOS) {
            List<DrillListener.Calls> calls = new ArrayList<>();
            for (CallCount count : counts.get()) {
                calls.add(count.since(
                        lastReportedCounts.getOrDefault(count.client(), CallCount.NONE), nowNanos - lastProgressNanos));
                lastReportedCounts.put(count.client(), count);
            }
            lastProgressNanos = nowNanos;
            listener.onProgress(new DrillListener.Progress(nowNanos, lengthNanos, observed.primaries(), calls));
        }
    }

    public LocalDeployment deployment() {
        return deployment;
    }

    public ObservedShards observed() {
        return observed;
    }

    /** The present or last primary of a shard. */
    public LocalServer primary(int shard) {
        return deployment.server(String.valueOf(observed.shard(shard).primary()));
    }

    /** The replicas of a shard that are in sync now. */
    public List<LocalServer> replicas(int shard) {
        return observed.shard(shard).nodes(NodeLane.State.REPLICA).stream()
                .map(deployment::server)
                .toList();
    }

    public SlotPlacement placement() {
        return placement;
    }

    /**
     * Creates the loop that carries out a schedule.
     *
     * @param keySlots the slots in which the workload has keys
     * @param calls how many calls have been answered until now
     */
    public FaultLoop newFaultLoop(Schedule schedule, Set<Integer> keySlots, LongSupplier calls) {
        return newFaultLoop(schedule, keySlots, calls, null);
    }

    /** @param application the process that {@link FaultKind#PAUSE_APP} freezes; null if the schedule lacks that fault */
    public FaultLoop newFaultLoop(
            Schedule schedule, Set<Integer> keySlots, LongSupplier calls, @Nullable LocalProcess application) {
        FaultContext context =
                new FaultContext(deployment, observed, placement, keySlots, guard, this::nowNanos, application);
        return new FaultLoop(context, poller, schedule, calls, this::reportFault);
    }

    /** Injects the faults that are due, until the given time has passed and all faults are over. */
    public void runFaults(FaultLoop faults, Duration length, Runnable onTick) throws InterruptedException {
        while (nowNanos() < length.toNanos() || !faults.isDone()) {
            observe();
            faults.tick(nowNanos());
            onTick.run();
            sleepOneTick();
        }
    }

    /** Heals the remaining faults. Returns when the deployment has recovered, or the time for that is up. */
    public void recover(FaultLoop faults) throws InterruptedException {
        faults.healAll(nowNanos());
        long deadlineNanos = nowNanos() + RECOVERY_TIMEOUT_NANOS;
        while (!poller.isHealthy() && nowNanos() < deadlineNanos) {
            observe();
            sleepOneTick();
        }
    }

    private void observe() {
        poller.tick();
        strayReplicas.tick();
        if (endpoints != null) {
            endpoints.tick(nowNanos());
        }
    }

    public boolean isHealthy() {
        return poller.isHealthy();
    }

    private static void sleepOneTick() throws InterruptedException {
        TimeUnit.NANOSECONDS.sleep(TICK_NANOS);
    }

    /** The servers and their settings that are not defaults, one line each. */
    public List<String> description() {
        List<String> lines = new ArrayList<>(List.of(
                deployment.serverVersion(),
                describeTopology() + "; every server is behind a proxy that injects" + " network faults"));
        if (endpoints != null) {
            lines.add(endpoints.description());
        }
        lines.addAll(deployment.nonDefaultSettings());
        return lines;
    }

    private String describeTopology() {
        return switch (topology) {
            case SENTINEL, ENDPOINT -> "1 primary, 2 replicas, 3 Sentinels, quorum 2";
            case CLUSTER -> "a cluster of 3 shards, each with 1 primary and 1 replica";
        };
    }

    /** How often another node became primary. */
    public int failovers() {
        return (int) observed.primaryChanges().stream()
                .filter(change -> !change.oldPrimary().equals(change.newPrimary()))
                .count();
    }

    @Override
    public void close() {
        if (endpoints != null) {
            endpoints.close();
        }
        poller.close();
        deployment.close();
    }
}
