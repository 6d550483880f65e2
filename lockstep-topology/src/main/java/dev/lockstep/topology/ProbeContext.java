package dev.lockstep.topology;

import java.util.concurrent.Executor;
import java.util.function.LongSupplier;

/**
 * What the probes and shards of one watcher share: its clients, its thread, its clock, and what it has learnt.
 *
 * @param client connects to data nodes
 * @param sentinelClient connects to sentinels
 * @param owner runs tasks on the watcher's thread, which alone touches the probes
 * @param clock nanoseconds, monotonic
 */
record ProbeContext(
        Deployment deployment,
        AsyncClient client,
        AsyncClient sentinelClient,
        Executor owner,
        LongSupplier clock,
        HistoryGraph histories,
        NodeAliases names,
        SharedValues shared,
        Pace pace) {

    /** The main address, after translation, of a node that servers announce as {@code told}. */
    NodeAddress reached(NodeAddress told) {
        return names.known(deployment.addressTranslation().apply(told));
    }

    long socketTimeout() {
        return deployment.socketTimeout().toNanos();
    }

    long connectTimeout() {
        return deployment.connectTimeout().toNanos();
    }

    boolean cluster() {
        return deployment.mode() == Deployment.Mode.CLUSTER;
    }
}
