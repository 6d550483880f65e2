package dev.lockstep.topology;

import io.lettuce.core.RedisClient;
import java.util.concurrent.Executor;
import java.util.function.LongSupplier;

/**
 * What every probe needs in order to speak to its server.
 *
 * @param client connects to data nodes
 * @param sentinelClient connects to sentinels
 * @param owner runs tasks on the watcher's thread, which alone touches the probes
 * @param clock nanoseconds, monotonic
 */
record ProbeContext(
        Deployment deployment,
        RedisClient client,
        RedisClient sentinelClient,
        Executor owner,
        LongSupplier clock,
        HistoryGraph histories,
        NodeAliases names) {

    /** The address under which a node is known that servers name so. */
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
