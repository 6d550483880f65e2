package dev.lockstep.doctor;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NetworkThreads;
import dev.lockstep.topology.NodeReport;
import dev.lockstep.topology.TopologyWatcher;
import java.util.function.Consumer;

/** The network threads that many lasting observations share. Close the observations first. */
public final class Observatory implements AutoCloseable {

    private final CertificateWatch certificates = new CertificateWatch();
    private final NetworkThreads threads = NetworkThreads.start(Observation.THREADS, certificates);

    /** Begins to observe a deployment, as {@link TopologyWatcher#openToMonitor} describes. */
    public Observation observe(Deployment deployment, Consumer<NodeReport> reports) {
        return new Observation(
                deployment, TopologyWatcher.openToMonitor(deployment, threads.resources(), reports), certificates);
    }

    @Override
    public void close() {
        threads.close();
    }
}
