package dev.lockstep.doctor;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.TopologyWatcher;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * Stops waiting for a query's reply once the topology watcher finds the server unreachable. Waiting for the timeout would delay the report
 * of that outage by seconds.
 */
final class UnreachableFallback {

    private static final long POLL_MILLIS = 100;

    private UnreachableFallback() {}

    /** Returns {@code reply}, and completes it with the fallback if the server becomes unreachable first. */
    static <T> CompletableFuture<T> orFallback(
            TopologyWatcher watcher, NodeAddress server, CompletableFuture<T> reply, Supplier<T> fallback) {
        CompletableFuture.delayedExecutor(POLL_MILLIS, TimeUnit.MILLISECONDS, Runnable::run)
                .execute(() -> {
                    if (reply.isDone()) {
                        return;
                    }
                    if (isUnreachable(watcher, server)) {
                        reply.complete(fallback.get());
                    } else {
                        CompletableFuture<T> _ = orFallback(watcher, server, reply, fallback);
                    }
                });
        return reply;
    }

    private static boolean isUnreachable(TopologyWatcher watcher, NodeAddress server) {
        return watcher.seen().shards().stream()
                        .flatMap(Shard::nodes)
                        .anyMatch(node -> !node.reachable() && node.address().equals(server))
                || watcher.sentinels().stream()
                        .anyMatch(view -> !view.reachable() && view.address().equals(server));
    }
}
