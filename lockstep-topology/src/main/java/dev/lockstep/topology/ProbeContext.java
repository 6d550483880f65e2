package dev.lockstep.topology;

import io.lettuce.core.RedisClient;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * What the probes and shards of one watcher share: its clients, its thread, its clock, and what it has learnt.
 *
 * @param client connects to data nodes
 * @param sentinelClient connects to sentinels
 * @param owner runs tasks on the watcher's thread, which alone touches the probes
 * @param clock nanoseconds, monotonic
 * @param monitor takes each answer of a data node; null unless the watcher serves a monitor
 */
record ProbeContext(
        Deployment deployment,
        RedisClient client,
        RedisClient sentinelClient,
        Executor owner,
        LongSupplier clock,
        HistoryGraph histories,
        NodeAliases names,
        SharedValues shared,
        @Nullable Consumer<NodeReport> monitor) {

    /** When the poll after one at {@code last} is due. A monitor's polls fall on the same moments, so that one turn serves them all. */
    long nextPoll(long last, long interval) {
        return monitor == null ? last + interval : last - Math.floorMod(last, interval) + interval;
    }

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
