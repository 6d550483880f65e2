package dev.lockstep.topology;

import dev.lockstep.client.internal.runtime.Connection;
import dev.lockstep.client.internal.runtime.Scheduler;
import dev.lockstep.client.internal.runtime.TopologySource;
import dev.lockstep.topology.internal.connect.Dialer;
import dev.lockstep.topology.internal.connect.ProbeSockets;
import dev.lockstep.topology.internal.decide.WatcherPurpose;
import dev.lockstep.topology.internal.observe.TopologyTracker;
import dev.lockstep.topology.internal.probe.ClientPollSchedule;
import dev.lockstep.topology.internal.probe.NodeAliases;
import dev.lockstep.topology.internal.probe.ProbeContext;
import dev.lockstep.topology.internal.probe.WeakInterner;
import io.lettuce.core.resource.ClientResources;
import java.util.ArrayDeque;
import java.util.concurrent.CompletionStage;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * The real probes, pace and decisions of a {@link TopologyWatcher} for a single server's URI, on a simulated clock and network. Only the
 * watcher's thread is replaced. It is in this package because those parts are not public.
 */
public final class SimulatedWatcher implements TopologySource {

    private final Scheduler scheduler;
    private final ProbeSockets.Network network;
    private final ProbeContext context;
    private final TopologyTracker observation;
    private final ArrayDeque<Runnable> tasks = new ArrayDeque<>();
    private long turnAt = Long.MAX_VALUE;

    public SimulatedWatcher(
            Deployment deployment,
            Scheduler scheduler,
            Function<NodeAddress, CompletionStage<Connection>> connect,
            BooleanSupplier callsWait,
            Consumer<Topology> listener) {
        this.scheduler = scheduler;
        this.network = new ProbeSockets.Network(scheduler, connect);
        this.context = new ProbeContext(
                deployment,
                new Dialer(deployment, ProbeSockets.CLIENT, true, Deployment::asCluster, Deployment::withoutHandshake),
                ProbeSockets.CLIENT,
                ProbeSockets.CLIENT,
                this::execute,
                scheduler::nowNanos,
                new HistoryGraph(),
                new NodeAliases(),
                new WeakInterner(),
                new ClientPollSchedule(
                        deployment, deployment.hasHeartbeat(), callsWait, () -> true, scheduler.nowNanos()),
                WatcherPurpose.CLIENT,
                deployment.isFirstSeedWriter());
        this.observation = new TopologyTracker(context, (before, after) -> {
            if (after.version() != before.version()) {
                listener.accept(after);
            }
        });
        turnIn(0);
    }

    /** Lettuce's classes need these, and start none of their threads in a simulation. */
    public static ClientResources resources() {
        return ProbeSockets.RESOURCES;
    }

    private void execute(Runnable task) {
        tasks.add(task);
        turnIn(0);
    }

    private void turnIn(long nanos) {
        long at = scheduler.nowNanos() + nanos;
        if (at < turnAt) {
            turnAt = at;
            scheduler.schedule(nanos, () -> {
                if (turnAt == at) {
                    turn();
                }
            });
        }
    }

    private void turn() {
        turnAt = Long.MAX_VALUE;
        ProbeSockets.use(network);
        boolean news = !tasks.isEmpty();
        for (Runnable task = tasks.poll(); task != null; task = tasks.poll()) {
            task.run();
        }
        // A real turn takes time, so one that is due at once cannot stop the clock.
        turnIn(Math.max(10_000, observation.runCycle(news)));
    }

    @Override
    public int slotCount() {
        return 0;
    }

    @Override
    public Topology current() {
        return observation.current();
    }

    @Override
    public HistoryGraph histories() {
        return context.histories();
    }

    @Override
    public String discoveryError() {
        return "";
    }

    @Override
    public NodeAddress canonicalAddress(NodeAddress named) {
        return context.aliases().canonical(named);
    }

    @Override
    public void requestProbe(NodeAddress node, String why) {
        observation.suspect(node, why);
    }

    @Override
    public void reportInfo(NodeAddress address, ReplicationInfo seen) {
        observation.onReplicationInfo(address, seen);
    }

    @Override
    public void reportConnection(NodeAddress address, boolean expected, ReplicationInfo seen) {
        observation.onNewConnection(address, expected, seen);
    }

    @Override
    public boolean isEvaluatingCompetingPrimary() {
        return observation.hasUnpublishedPrimaryMismatch();
    }

    @Override
    public boolean expectsNoPrimary() {
        return observation.expectsNoPrimary();
    }

    @Override
    public long reconnectDelayNanos() {
        return context.schedule().dialDelayNanos(Integer.MAX_VALUE, true);
    }

    @Override
    public long pollDelayNanos() {
        return context.schedule().replicaQueryDelayNanos();
    }

    @Override
    public boolean supportsHandshake() {
        return true;
    }

    @Override
    public void awaitPrimary() {
        throw new IllegalStateException("The simulation begins with a topology");
    }
}
