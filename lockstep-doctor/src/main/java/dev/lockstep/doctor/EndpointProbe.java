package dev.lockstep.doctor;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.TopologyWatcher;
import dev.lockstep.topology.internal.AdminConnection;
import dev.lockstep.topology.internal.ErrorCode;
import dev.lockstep.topology.internal.ErrorReplies;
import dev.lockstep.topology.internal.Standing;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Opens test connections ("dials") to a standalone primary's address. It detects that the address has moved to another server, is
 * load-balanced over several servers, or is a proxy without backends. A connection is a "match" if it reaches the known primary.
 *
 * <p>The topology watcher's long-lived connection cannot show this: it stays with a former primary, and a proxy may keep it open through a
 * failover. An application notices through its own connections, but a monitoring tool has none.
 */
final class EndpointProbe {

    private static final long INTERVAL_NANOS = Duration.ofSeconds(5).toNanos();

    /**
     * After this many connections without a match, the address counts as moved. A random balancer over two servers does that once in about
     * 4,000 tries.
     */
    private static final int MAX_MISMATCHES = 12;

    /** The watcher treats an address as moved only after mismatches have been reported for half a second. */
    private static final long REPORT_INTERVAL_NANOS = Duration.ofMillis(60).toNanos();

    private static final int THOROUGH_DIALS = 8;

    /** Enough to cover a round-robin balancer over a primary and two replicas. */
    private static final int INITIAL_DIALS = 3;

    /** Enough keys to spread over the backends of a sharding proxy. */
    static final int PROXY_TEST_KEYS = 16;

    /** The number of test keys for which a proxy reached no backend, and the first error. */
    record ProxyFailure(int failedKeys, String error) {}

    private final TopologyWatcher watcher;
    private final Set<NodeAddress> splitBrainAddresses = new HashSet<>();
    private final Set<NodeAddress> loadBalancedAddresses = new HashSet<>();
    private @Nullable Long checkedAtNanos;
    private @Nullable ProxyFailure proxyFailure;

    EndpointProbe(TopologyWatcher watcher) {
        this.watcher = watcher;
    }

    /** Whether this INFO may be that of the node, as far as its run_id or its role shows. */
    static boolean mayBeFrom(Node node, Fields info) {
        String runId = info.text("run_id");
        if (node.runId() != null && !runId.isEmpty()) {
            return runId.equals(node.runId());
        }
        ReplicationInfo known = node.info();
        return known == null || !info.is("role", known.role() == Role.PRIMARY ? "slave" : "master");
    }

    /** The addresses that were seen to lead to several servers. */
    Set<NodeAddress> loadBalancedAddresses() {
        return Set.copyOf(loadBalancedAddresses);
    }

    /**
     * Dials the address if it is time to, and tells the watcher if it has moved.
     *
     * @param thorough whether to dial often enough to see that it leads to several servers
     */
    void check(boolean thorough, long nowNanos) {
        Deployment deployment = watcher.deployment();
        if (deployment.mode() != Deployment.Mode.STANDALONE
                || (checkedAtNanos != null && nowNanos - checkedAtNanos < INTERVAL_NANOS)) {
            return;
        }
        Node primary = watcher.current().shards().getFirst().primary();
        // Sample only an address from the user's URI (a seed) whose server can be identified by a run ID or a
        // replication ID.
        if (primary != null
                && primary.reachable()
                && deployment.seeds().contains(primary.address())
                && (primary.runId() != null || primary.info() != null)) {
            int dials;
            if (thorough || !splitBrainAddresses.isEmpty()) {
                dials = THOROUGH_DIALS;
            } else if (checkedAtNanos == null) {
                dials = INITIAL_DIALS;
            } else {
                dials = 1;
            }
            checkedAtNanos = nowNanos;
            sampleConnections(primary, dials);
        }
        // An endpoint without a run ID and a replication ID is taken for a proxy.
        proxyFailure = null;
        if (primary != null && primary.reachable() && primary.runId() == null && primary.info() == null) {
            checkedAtNanos = nowNanos;
            proxyFailure = testProxy(primary.address());
        }
    }

    /** Null if the last check found no proxy, or one that reached a server for each key. */
    @Nullable
    ProxyFailure proxyFailure() {
        return proxyFailure;
    }

    /** A proxy answers PING itself, so only a command with a key tests its backends. */
    private @Nullable ProxyFailure testProxy(NodeAddress address) {
        List<String> errors = onNewConnection(
                address,
                connection -> IntStream.range(0, PROXY_TEST_KEYS)
                        .mapToObj(key -> connection.query(
                                server -> server.pttl("__lockstep__:" + key)
                                        .handle((_, failure) -> errorOfProxy(failure)),
                                _ -> ""))
                        .toList()
                        .stream()
                        .map(CompletableFuture::join)
                        .filter(reason -> !reason.isEmpty())
                        .toList());
        return errors.isEmpty() ? null : new ProxyFailure(errors.size(), errors.getFirst());
    }

    /** The error reply if it shows that the proxy could not use a backend; otherwise empty. */
    private static String errorOfProxy(@Nullable Throwable failure) {
        String error = ErrorReplies.of(failure);
        return error != null
                        && (ErrorCode.of(error) == ErrorCode.NOAUTH
                                || ErrorReplies.isNotForwarded(error)
                                || ErrorReplies.isUpstreamFailure(error))
                ? error
                : "";
    }

    /**
     * Opens test connections, and compares each server reached with the known primary. Mixed results mean a load balancer, and a split
     * brain if the other server is a primary too. No match at all means that the address has moved.
     */
    private void sampleConnections(Node primary, int dials) {
        NodeAddress address = primary.address();
        int matches = 0;
        int mismatches = 0;
        // The parsed INFO replication of a mismatching server, preferably a primary. UNTOLD is the empty value.
        Standing otherServer = Standing.UNTOLD;
        while (matches + mismatches < dials || (matches == 0 && mismatches < MAX_MISMATCHES)) {
            String text = dial(address);
            if (text.isEmpty()) {
                return;
            }
            Standing reported = Standing.of(text);
            if (mayBeFrom(primary, Fields.ofInfo(text)) && matchesReplicationId(primary, reported)) {
                matches++;
            } else {
                mismatches++;
                otherServer = isPrimary(otherServer) ? otherServer : reported;
            }
        }
        // At a load-balanced address, consecutive mismatches may be chance, unless they reach another primary.
        boolean reachedOtherPrimary = isPrimary(otherServer);
        splitBrainAddresses.clear();
        if (matches > 0 && reachedOtherPrimary) {
            splitBrainAddresses.add(address);
        }
        if (matches > 0 && mismatches > 0) {
            loadBalancedAddresses.add(address);
        } else if (matches == 0 && (reachedOtherPrimary || !loadBalancedAddresses.contains(address))) {
            reportMoved(address, otherServer.info());
        }
    }

    private static boolean isPrimary(Standing reported) {
        return reported.role() == Role.PRIMARY && reported.info() != null;
    }

    /** The addresses that led to two primaries at the last check. */
    Set<NodeAddress> splitBrainAddresses() {
        return Set.copyOf(splitBrainAddresses);
    }

    /** Compares the replication IDs. Always true if the primary has a run ID, which identifies it already, or has no replication ID. */
    private static boolean matchesReplicationId(Node primary, Standing reported) {
        ReplicationInfo known = primary.info();
        return primary.runId() != null
                || known == null
                || known.position().replicationId().equals(reported.replicationId());
    }

    private void reportMoved(NodeAddress address, @Nullable ReplicationInfo reported) {
        Node before = watcher.current().shards().getFirst().primary();
        for (int i = 0; i < MAX_MISMATCHES && isStillPrimary(before); i++) {
            // Tells the watcher that a connection has reached an unexpected server. After enough such reports, the
            // watcher reconnects.
            watcher.landed(address, false, reported);
            LockSupport.parkNanos(REPORT_INTERVAL_NANOS);
        }
    }

    private boolean isStillPrimary(@Nullable Node before) {
        Node current = watcher.current().shards().getFirst().primary();
        return before != null
                && current != null
                && before.address().equals(current.address())
                && Objects.equals(before.runId(), current.runId());
    }

    /**
     * Opens a new connection, and returns the INFO of the server that it reaches. Returns an empty string on failure, or as soon as the
     * watcher finds the address unreachable.
     */
    private String dial(NodeAddress address) {
        return onNewConnection(
                address,
                connection -> UnreachableFallback.orFallback(
                                watcher,
                                address,
                                connection.query(
                                        server -> AdminConnection.withRetries(
                                                () -> AdminConnection.dispatchForText(server, "INFO")),
                                        _ -> ""),
                                () -> "")
                        .join());
    }

    private <T> T onNewConnection(NodeAddress address, Function<AdminConnection, T> action) {
        AdminConnection connection = new AdminConnection(
                Message.verbatim(address.toString()),
                () -> watcher.connect(address),
                watcher.deployment().connectTimeout().multipliedBy(2),
                Message::from);
        try {
            return action.apply(connection);
        } finally {
            // Wait for the close: the server may be at maxclients.
            UnreachableFallback.orFallback(watcher, address, connection.close().thenApply(_ -> true), () -> false)
                    .completeOnTimeout(false, 1, TimeUnit.SECONDS)
                    .join();
        }
    }
}
