package dev.lockstep.topology;

import dev.lockstep.topology.internal.observe.WatcherLoop;
import dev.lockstep.topology.internal.probe.MonitorPace;
import dev.lockstep.topology.internal.probe.Pace;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Watches many deployments on one thread, for a program that only looks on, and for a long time. Its watchers cost far less than others,
 * but learn of a moved slot seconds later, so they cannot route calls. Thread-safe.
 */
public final class TopologyMonitor implements AutoCloseable {

    /** A turn looks at every node of its deployment, however few have answered. */
    private static final Duration LINGER = Duration.ofMillis(10);

    private final NetworkThreads network;
    private final WatcherLoop loop = new WatcherLoop(LINGER);
    private final List<TopologyWatcher> watchers = new CopyOnWriteArrayList<>();

    /** @param network stays the caller's to close, after this monitor */
    public TopologyMonitor(NetworkThreads network) {
        this.network = network;
        loop.start();
    }

    /**
     * Watches a deployment that need not be there yet, as {@link TopologyWatcher#openLater} does.
     *
     * @param reports takes each answer of a data node, on the monitor's thread; must not block
     */
    public TopologyWatcher watch(Deployment deployment, Consumer<NodeReport> reports) {
        return watch(deployment, reports, null);
    }

    /** As {@link #watch(Deployment, Consumer)}, and also asks each primary about its data. */
    public TopologyWatcher watch(Deployment deployment, Consumer<NodeReport> reports, @Nullable DataListener data) {
        Pace pace = new MonitorPace(deployment.heartbeat(), reports, data, System.nanoTime());
        TopologyWatcher watcher = TopologyWatcher.onSharedLoop(deployment, network.resources(), pace, loop);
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
