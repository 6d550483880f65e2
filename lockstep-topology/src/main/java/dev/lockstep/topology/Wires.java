package dev.lockstep.topology;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** One {@link Wire} to each server of a deployment, opened when it is first used. Not thread-safe. */
final class Wires implements AutoCloseable {

    private static final Duration CLOSED = Duration.ofSeconds(1);

    private final TopologyWatcher watcher;
    private final @Nullable String name;
    private final Map<NodeAddress, Wire> dataNodes = new HashMap<>();
    private final Map<NodeAddress, Wire> sentinels = new HashMap<>();

    /** @param name what data nodes show of these connections in {@code CLIENT LIST}; null for the deployment's own name */
    Wires(TopologyWatcher watcher, @Nullable String name) {
        this.watcher = watcher;
        this.name = name;
    }

    Deployment deployment() {
        return watcher.deployment();
    }

    Wire dataNode(NodeAddress address) {
        return dataNodes.computeIfAbsent(address, this::another);
    }

    /** A further connection to a data node, which the caller closes. */
    Wire another(NodeAddress address) {
        return Wire.toDataNode(address, deployment(), watcher.client(), name);
    }

    Wire sentinel(NodeAddress address) {
        return sentinels.computeIfAbsent(address, a -> Wire.toSentinel(a, deployment(), watcher.sentinelClient()));
    }

    /** The sentinels that were spoken to so far. */
    List<Wire> sentinels() {
        return List.copyOf(sentinels.values());
    }

    @Override
    public void close() {
        List<Wire> all = new ArrayList<>(dataNodes.values());
        all.addAll(sentinels.values());
        CompletableFuture.allOf(all.stream().map(Wire::close).toArray(CompletableFuture<?>[]::new))
                .orTimeout(CLOSED.toMillis(), TimeUnit.MILLISECONDS)
                .exceptionally(late -> null)
                .join();
    }
}
