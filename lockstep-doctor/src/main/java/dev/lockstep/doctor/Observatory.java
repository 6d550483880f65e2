package dev.lockstep.doctor;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.internal.NetworkThreads;
import dev.lockstep.topology.internal.observe.TopologyMonitor;
import dev.lockstep.topology.internal.probe.DataListener;
import dev.lockstep.topology.internal.probe.NodeReport;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Creates long-running {@link Observation}s (health checks of one deployment each) that share their threads. Closing it
 * ends them all.
 */
public final class Observatory implements AutoCloseable {

    private final CertificateRecorder certificates = new CertificateRecorder();
    private final NetworkThreads threads = NetworkThreads.start(Observation.THREADS, certificates);
    private final TopologyMonitor monitor = new TopologyMonitor(threads);

    /** Begins to observe a deployment, as {@link TopologyMonitor#watch} describes, and polls each primary's key counts for the listener. */
    public Observation observe(
            Deployment deployment, Consumer<NodeReport> reports, @Nullable DataListener dataListener) {
        return new Observation(deployment, monitor.watch(deployment, reports, dataListener), certificates);
    }

    @Override
    public void close() {
        monitor.close();
        threads.close();
    }
}
