package dev.lockstep.doctor;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.Standing;
import dev.lockstep.topology.TopologyWatcher;
import dev.lockstep.topology.internal.AdminConnection;
import dev.lockstep.topology.internal.ErrorCode;
import dev.lockstep.topology.internal.ErrorReplies;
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
 * Finds out where new connections to the primary's address land. The watcher's own connection stays with a former primary when the
 * address moves, and a proxy may keep it open through a failover. A client learns of that by its own connections; an observer has none.
 */
final class Landings {

    private static final long EVERY = Duration.ofSeconds(5).toNanos();

    /** An address over two servers leads to the same one so often only once in thousands of times. */
    private static final int MOST_MISSES = 12;

    /** The watcher takes an address for moved only if the misses last half a second. */
    private static final long PAUSE = Duration.ofMillis(60).toNanos();

    private static final int DIALS_FOR_SPREAD = 8;

    /** Enough for a primary and two replicas by turns. */
    private static final int DIALS_AT_FIRST = 3;

    /** They spread over the servers of a proxy that shards. */
    static final int KEYS_AT_PROXY = 16;

    /** For how many of those keys a proxy has reached no server, and its first error. */
    record Unserved(int keys, String error) {}

    private final TopologyWatcher watcher;
    private final Set<NodeAddress> split = new HashSet<>();
    private final Set<NodeAddress> spread = new HashSet<>();
    private @Nullable Long checkedAt;
    private @Nullable Unserved unserved;

    Landings(TopologyWatcher watcher) {
        this.watcher = watcher;
    }

    /** Whether this INFO may be that of the node, as far as its run_id or its role shows. */
    static boolean isOf(Node node, Fields info) {
        String runId = info.text("run_id");
        if (node.runId() != null && !runId.isEmpty()) {
            return runId.equals(node.runId());
        }
        ReplicationInfo known = node.info();
        return known == null || !info.is("role", known.role() == Role.PRIMARY ? "slave" : "master");
    }

    /** The addresses that were seen to lead to several servers. */
    Set<NodeAddress> spread() {
        return Set.copyOf(spread);
    }

    /**
     * Dials the address if it is time to, and tells the watcher if it has moved.
     *
     * @param thorough whether to dial often enough to see that it leads to several servers
     */
    void check(boolean thorough, long now) {
        Deployment deployment = watcher.deployment();
        if (deployment.mode() != Deployment.Mode.STANDALONE || (checkedAt != null && now - checkedAt < EVERY)) {
            return;
        }
        Node primary = watcher.current().shards().get(0).primary();
        if (primary != null
                && primary.reachable()
                && deployment.seeds().contains(primary.address())
                && (primary.runId() != null || primary.info() != null)) {
            int dials = thorough || !split.isEmpty() ? DIALS_FOR_SPREAD : checkedAt == null ? DIALS_AT_FIRST : 1;
            checkedAt = now;
            check(primary, dials);
        }
        unserved = null;
        if (primary != null && primary.reachable() && primary.runId() == null && primary.info() == null) {
            checkedAt = now;
            unserved = askProxy(primary.address());
        }
    }

    /** Null if the last check found no proxy, or one that reached a server for each key. */
    @Nullable
    Unserved unserved() {
        return unserved;
    }

    /** A proxy answers PING itself, so only a question about a key shows its servers. */
    private @Nullable Unserved askProxy(NodeAddress address) {
        List<String> errors = onNewConnection(
                address,
                connection -> IntStream.range(0, KEYS_AT_PROXY)
                        .mapToObj(key -> connection.query(
                                server -> server.pttl("__lockstep__:" + key)
                                        .handle((none, failure) -> errorOfProxy(failure)),
                                why -> ""))
                        .toList()
                        .stream()
                        .map(CompletableFuture::join)
                        .filter(why -> !why.isEmpty())
                        .toList());
        return errors.isEmpty() ? null : new Unserved(errors.size(), errors.get(0));
    }

    private static String errorOfProxy(@Nullable Throwable failure) {
        String error = ErrorReplies.of(failure);
        return error != null
                        && (ErrorCode.of(error) == ErrorCode.NOAUTH
                                || ErrorReplies.isNotPassedOn(error)
                                || ErrorReplies.isNotAnswered(error))
                ? error
                : "";
    }

    private void check(Node primary, int dials) {
        NodeAddress address = primary.address();
        int hits = 0;
        int misses = 0;
        Standing other = Standing.UNTOLD;
        while (hits + misses < dials || (hits == 0 && misses < MOST_MISSES)) {
            String text = dial(address);
            if (text.isEmpty()) {
                return;
            }
            Standing seen = Standing.of(text);
            if (isOf(primary, Fields.ofInfo(text)) && hasHistoryOf(primary, seen)) {
                hits++;
            } else {
                misses++;
                other = isPrimary(other) ? other : seen;
            }
        }
        // Where an address spreads, many misses in a row are chance, unless they show the history of another primary.
        boolean otherHistory = isPrimary(other);
        split.clear();
        if (hits > 0 && otherHistory) {
            split.add(address);
        }
        if (hits > 0 && misses > 0) {
            spread.add(address);
        } else if (hits == 0 && (otherHistory || !spread.contains(address))) {
            tellMoved(address, other.info());
        }
    }

    private static boolean isPrimary(Standing seen) {
        return seen.role() == Role.PRIMARY && seen.info() != null;
    }

    /** The addresses that led to two primaries at the last check. */
    Set<NodeAddress> split() {
        return Set.copyOf(split);
    }

    private static boolean hasHistoryOf(Node primary, Standing seen) {
        ReplicationInfo known = primary.info();
        return primary.runId() != null
                || known == null
                || known.position().history().equals(seen.history());
    }

    private void tellMoved(NodeAddress address, @Nullable ReplicationInfo seen) {
        Node before = watcher.current().shards().get(0).primary();
        for (int i = 0; i < MOST_MISSES && isStill(before); i++) {
            watcher.landed(address, false, seen);
            LockSupport.parkNanos(PAUSE);
        }
    }

    private boolean isStill(@Nullable Node before) {
        Node now = watcher.current().shards().get(0).primary();
        return before != null
                && now != null
                && before.address().equals(now.address())
                && Objects.equals(before.runId(), now.runId());
    }

    /** Opens a new connection, and returns the INFO of the server that it reaches; empty if no server answers. */
    private String dial(NodeAddress address) {
        return onNewConnection(
                address,
                connection -> Silence.unless(
                                watcher,
                                address,
                                connection.query(
                                        server -> AdminConnection.retried(() -> AdminConnection.text(server, "INFO")),
                                        why -> ""),
                                () -> "")
                        .join());
    }

    private <T> T onNewConnection(NodeAddress address, Function<AdminConnection, T> ask) {
        AdminConnection connection = new AdminConnection(
                address.toString(),
                () -> watcher.connect(address),
                watcher.deployment().connectTimeout().multipliedBy(2),
                String::valueOf);
        try {
            return ask.apply(connection);
        } finally {
            // The next connection may need the server's last free place.
            Silence.unless(watcher, address, connection.close().thenApply(closed -> true), () -> false)
                    .completeOnTimeout(false, 1, TimeUnit.SECONDS)
                    .join();
        }
    }
}
