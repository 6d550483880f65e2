package dev.lockstep.topology.internal.probe;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.HistoryGraph;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.connect.AsyncClient;
import dev.lockstep.topology.internal.connect.Dialer;
import java.util.concurrent.Executor;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * What the probes and shards of one watcher share: its clients, its thread, its clock, and what it has learnt.
 *
 * @param client connects to data nodes
 * @param sentinelClient connects to sentinels
 * @param owner runs tasks on the watcher's thread, which alone touches the probes
 * @param clock nanoseconds, monotonic
 * @param isStrict whether a node is unusable unless it shows its replication history, or else its role and its run ID
 * @param firstSeedWrites whether the first seed is the writer endpoint, and the others are reader endpoints
 */
public record ProbeContext(
        Deployment deployment,
        Dialer dialer,
        AsyncClient client,
        AsyncClient sentinelClient,
        Executor owner,
        LongSupplier clock,
        HistoryGraph histories,
        NodeAliases names,
        SharedValues shared,
        Pace pace,
        boolean isStrict,
        boolean firstSeedWrites) {

    /** The main address, after translation, of a node that servers announce as {@code announced}. */
    NodeAddress reached(NodeAddress announced) {
        return names.known(deployment.addressTranslation().apply(announced));
    }

    long socketTimeout() {
        return deployment.socketTimeout().toNanos();
    }

    public long connectTimeout() {
        return deployment.connectTimeout().toNanos();
    }

    public boolean cluster() {
        return deployment.mode() == Deployment.Mode.CLUSTER;
    }

    /** The same for the Redis Cluster that the seeds have turned out to belong to. */
    public ProbeContext asCluster() {
        dialer.becomeCluster();
        return new ProbeContext(
                dialer.deployment(),
                dialer,
                client,
                sentinelClient,
                owner,
                clock,
                histories,
                names,
                shared,
                pace,
                isStrict,
                firstSeedWrites);
    }

    /** The nanoseconds between two polls of a healthy data node. */
    public long atRest() {
        return pace.atRest(deployment);
    }

    /** Whether the user has named this address in a single server's URI. */
    public boolean isSeed(@Nullable NodeAddress address) {
        return deployment.mode() == Deployment.Mode.STANDALONE
                && address != null
                && deployment.seeds().contains(address);
    }
}
