package dev.lockstep.topology.internal.observe;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.TopologyWatcher;
import dev.lockstep.topology.internal.NetworkThreads;
import dev.lockstep.topology.internal.probe.DataListener;
import dev.lockstep.topology.internal.probe.MonitorPollSchedule;
import dev.lockstep.topology.internal.probe.NodeReport;
import dev.lockstep.topology.internal.probe.PollSchedule;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Runs the {@link TopologyWatcher}s of many deployments on one thread, for long-running monitoring. These watchers cost
 * far less than separately opened ones, but notice a moved slot seconds later, so they must not be used to route commands. Thread-safe.
 */
public final class TopologyMonitor implements AutoCloseable {

    /** How long replies are batched, since each cycle of a watcher visits every node, however few have replied. */
    private static final Duration LINGER = Duration.ofMillis(10);

    private final NetworkThreads network;
    private final WatcherLoop loop = new WatcherLoop(LINGER);
    private final List<TopologyWatcher> watchers = new CopyOnWriteArrayList<>();

    /** @param network not owned; the caller closes it after this monitor */
    public TopologyMonitor(NetworkThreads network) {
        this.network = network;
        loop.start();
    }

    /**
     * Watches a deployment that need not be there yet, as {@link TopologyWatcher#openLater} does.
     *
     * @param reports takes each answer of a data node, on the monitor's thread; must not block
     * @param dataListener takes each primary's key counts; null not to poll them
     */
    public TopologyWatcher watch(
            Deployment deployment, Consumer<NodeReport> reports, @Nullable DataListener dataListener) {
        PollSchedule schedule =
                new MonitorPollSchedule(deployment.heartbeat(), reports, dataListener, System.nanoTime());
        TopologyWatcher watcher = TopologyWatcher.onSharedLoop(deployment, network.resources(), schedule, loop);
        watchers.add(watcher);
        return watcher;
    }

    /** Ends the thread, and closes all watchers. */
    @Override
    public void close() {
        loop.close();
        watchers.forEach(TopologyWatcher::close);
    }
}
