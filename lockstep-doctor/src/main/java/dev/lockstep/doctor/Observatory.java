package dev.lockstep.doctor;

import dev.lockstep.topology.DataListener;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NetworkThreads;
import dev.lockstep.topology.NodeReport;
import dev.lockstep.topology.TopologyMonitor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The threads that many lasting observations share. Closing it ends the observations. */
public final class Observatory implements AutoCloseable {

    private final CertificateWatch certificates = new CertificateWatch();
    private final NetworkThreads threads = NetworkThreads.start(Observation.THREADS, certificates);
    private final TopologyMonitor monitor = new TopologyMonitor(threads);

    /** Begins to observe a deployment, as {@link TopologyMonitor#watch} describes. */
    public Observation observe(Deployment deployment, Consumer<NodeReport> reports) {
        return observe(deployment, reports, null);
    }

    /** The same, and asks each primary about its data. */
    public Observation observe(Deployment deployment, Consumer<NodeReport> reports, @Nullable DataListener data) {
        return new Observation(deployment, monitor.watch(deployment, reports, data), certificates);
    }

    @Override
    public void close() {
        monitor.close();
        threads.close();
    }
}
