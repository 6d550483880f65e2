package dev.lockstep.doctor;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NetworkThreads;
import dev.lockstep.topology.NodeReport;
import dev.lockstep.topology.TopologyMonitor;
import java.util.function.Consumer;

/** The threads that many lasting observations share. Closing it ends the observations. */
public final class Observatory implements AutoCloseable {

    private final CertificateWatch certificates = new CertificateWatch();
    private final NetworkThreads threads = NetworkThreads.start(Observation.THREADS, certificates);
    private final TopologyMonitor monitor = new TopologyMonitor(threads);

    /** Begins to observe a deployment, as {@link TopologyMonitor#watch} describes. */
    public Observation observe(Deployment deployment, Consumer<NodeReport> reports) {
        return new Observation(deployment, monitor.watch(deployment, reports), certificates);
    }

    @Override
    public void close() {
        monitor.close();
        threads.close();
    }
}
