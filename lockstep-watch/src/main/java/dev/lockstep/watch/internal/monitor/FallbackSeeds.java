package dev.lockstep.watch.internal.monitor;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.Topology;
import dev.lockstep.topology.TopologyWatcher;
import dev.lockstep.watch.internal.io.Json;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;

/**
 * Remembers the sentinels or the cluster nodes of a deployment, and falls back on them if no address of its URI answers after a restart.
 * Confined to the thread of {@code Watch}, except for {@link #saved}.
 */
final class FallbackSeeds {

    private static final long RETRY_MILLIS = 2_000;
    private static final long TIMEOUT_SECONDS = 5;

    /**
     * The persisted state.
     *
     * @param origin the URI's addresses and master name. If they change, it may be another deployment, and the state is discarded
     * @param runIds the run IDs of the cluster nodes, by address
     */
    record Saved(String origin, List<String> sentinels, Map<String, String> runIds) {
        static final Saved EMPTY = new Saved("", List.of(), Map.of());

        Saved {
            Json.requireFields(origin);
            sentinels = List.copyOf(sentinels);
            runIds = Map.copyOf(runIds);
            // A file with a malformed address is refused as damaged.
            sentinels.forEach(NodeAddress::parse);
            runIds.keySet().forEach(NodeAddress::parse);
        }
    }

    private final TopologyWatcher watcher;
    private final String origin;
    private volatile Saved saved;
    private long lastAttemptMillis;

    FallbackSeeds(TopologyWatcher watcher, Saved stored, long nowMillis) {
        Deployment deployment = watcher.deployment();
        this.watcher = watcher;
        this.origin = deployment.seeds() + Objects.requireNonNullElse(deployment.primaryName(), "");
        this.saved = stored.origin.equals(origin) ? stored : Saved.EMPTY;
        this.lastAttemptMillis = nowMillis;
    }

    /** @param anyReachable whether any sentinel or data node answers */
    void update(Topology topology, boolean anyReachable, long nowMillis) {
        // A version above 0 means that a primary has been found.
        if (topology.version() > 0) {
            remember(topology);
        } else if (!anyReachable && Math.abs(nowMillis - lastAttemptMillis) >= RETRY_MILLIS) {
            lastAttemptMillis = nowMillis;
            saved.sentinels.forEach(address -> watcher.bootstrapFrom(NodeAddress.parse(address)));
            saved.runIds.forEach((address, runId) -> bootstrapIfSameProcess(NodeAddress.parse(address), runId));
        }
    }

    private void remember(Topology topology) {
        Map<String, String> runIds = new HashMap<>();
        if (watcher.deployment().mode() == Deployment.Mode.CLUSTER) {
            for (Node node : topology.shards().stream().flatMap(Shard::nodes).toList()) {
                if (node.runId() != null) {
                    runIds.put(node.address().toString(), node.runId());
                }
            }
        }
        saved = new Saved(
                origin,
                watcher.sentinels().stream()
                        .map(view -> view.address().toString())
                        .toList(),
                runIds);
    }

    /** The address may have gone to a node of another cluster since. */
    @SuppressWarnings("FutureReturnValueIgnored") // a failure only leads to the next attempt
    private void bootstrapIfSameProcess(NodeAddress address, String runId) {
        watcher.connect(address)
                .thenAccept(connection -> connection
                        .async()
                        .info("server")
                        .toCompletableFuture()
                        .copy()
                        .orTimeout(TIMEOUT_SECONDS, TimeUnit.SECONDS)
                        .whenComplete((info, failure) -> {
                            connection.closeAsync();
                            if (failure == null && info.contains("run_id:" + runId)) {
                                watcher.bootstrapFrom(address);
                            }
                        }));
    }

    Saved saved() {
        return saved;
    }
}
