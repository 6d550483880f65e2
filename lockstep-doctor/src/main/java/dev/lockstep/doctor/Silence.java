package dev.lockstep.doctor;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.TopologyWatcher;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/** Ends the wait for a server that freezes while it is asked. Its timeout would delay the finding about that very server by seconds. */
final class Silence {

    private static final long POLL_MILLIS = 100;

    private Silence() {}

    /** The answer, or {@code otherwise} as soon as the watcher counts the server as silent. */
    static <T> CompletableFuture<T> unless(
            TopologyWatcher watcher, NodeAddress server, CompletableFuture<T> answer, Supplier<T> otherwise) {
        CompletableFuture.delayedExecutor(POLL_MILLIS, TimeUnit.MILLISECONDS, Runnable::run)
                .execute(() -> {
                    if (answer.isDone()) {
                        return;
                    }
                    if (isSilent(watcher, server)) {
                        answer.complete(otherwise.get());
                    } else {
                        CompletableFuture<T> unused = unless(watcher, server, answer, otherwise);
                    }
                });
        return answer;
    }

    private static boolean isSilent(TopologyWatcher watcher, NodeAddress server) {
        return watcher.seen().shards().stream()
                        .flatMap(Shard::nodes)
                        .anyMatch(node -> !node.reachable() && node.address().equals(server))
                || watcher.sentinels().stream()
                        .anyMatch(view -> !view.reachable() && view.address().equals(server));
    }
}
