package dev.lockstep.topology.internal.switchover;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Switchover;
import dev.lockstep.topology.SwitchoverException;
import dev.lockstep.topology.TopologyException;
import dev.lockstep.topology.TopologyWatcher;
import dev.lockstep.topology.internal.AdminConnection;
import dev.lockstep.topology.internal.InfoText;
import dev.lockstep.topology.internal.decide.ReplicationAddresses;
import io.lettuce.core.RedisException;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Runs one switchover, and provides what its steps share: connections, clock, progress messages and cancellation.
 *
 * <p>The switchover has its own thread, so that an interrupt of the caller cannot cut short the restoring of settings.
 */
public final class SwitchoverContext implements AutoCloseable {

    /** The name of a switchover's connections in {@code CLIENT LIST}. */
    public static final String CLIENT_NAME = "lockstep-switchover";

    private static final long POLL_INTERVAL_NANOS = Duration.ofMillis(3).toNanos();

    private final TopologyWatcher watcher;
    private final Set<Switchover.Option> options;
    private final Consumer<String> progress;
    private final Consumer<String> warnings;
    private final AdminConnections connections;
    private final LongSupplier clock;
    private volatile boolean cancelRequested;
    private boolean cancellationDisabled;

    public SwitchoverContext(
            TopologyWatcher watcher,
            AdminConnections connections,
            LongSupplier clock,
            Set<Switchover.Option> options,
            Consumer<String> progress,
            Consumer<String> warnings) {
        this.watcher = watcher;
        this.options = options;
        this.progress = progress;
        this.warnings = warnings;
        this.connections = connections;
        this.clock = clock;
    }

    /**
     * Runs the switchover, and waits for its result. An interrupt only requests cancellation; the wait continues.
     *
     * @param target the replica to promote; null to have one chosen
     */
    public Switchover run(@Nullable NodeAddress target) {
        CompletableFuture<Switchover> result = new CompletableFuture<>();
        Thread.ofPlatform().name("lockstep-switchover").start(() -> complete(result, target));
        boolean interrupted = false;
        while (true) {
            try {
                return result.get();
            } catch (InterruptedException _) {
                interrupted = true;
                cancelRequested = true;
            } catch (ExecutionException e) {
                throw e.getCause() instanceof SwitchoverException known
                        ? SwitchoverErrors.withCallerStack(known)
                        : new CompletionException(e.getCause());
            } finally {
                if (interrupted && result.isDone()) {
                    Thread.currentThread().interrupt();
                }
            }
        }
    }

    /** Completes the result only after closing the connections, which the next switchover would mistake for a concurrent one. */
    private void complete(CompletableFuture<Switchover> result, @Nullable NodeAddress target) {
        try {
            Switchover done;
            try (this) {
                done = runForMode(target == null ? null : watcher.known(target));
            }
            result.complete(done);
        } catch (Throwable e) { // an Error too is the caller's to see
            result.completeExceptionally(e);
        }
    }

    private Switchover runForMode(@Nullable NodeAddress target) {
        try {
            watcher.requireOneDeployment();
        } catch (TopologyException e) {
            throw SwitchoverErrors.refused(String.valueOf(e.getMessage()));
        }
        return switch (watcher.deployment().mode()) {
            case SENTINEL -> new SentinelSwitchover(this).run(target);
            case CLUSTER -> new ClusterSwitchover(this).run(target);
            case STANDALONE ->
                throw SwitchoverErrors.refused(
                        "a redis:// URI refers to a standalone server, whose clients would not discover the new"
                                + " primary; specify the sentinels (redis-sentinel://host:26379#name) or a cluster"
                                + " (redis-cluster://host:port)");
        };
    }

    TopologyWatcher watcher() {
        return watcher;
    }

    /** Whether to continue although the new primary's users or settings could break applications, or a slot migration would be aborted. */
    boolean acceptsDifferences() {
        return options.contains(Switchover.Option.ACCEPT_DIFFERENCES);
    }

    boolean has(Switchover.Option option) {
        return options.contains(option);
    }

    /** Monotonic nanoseconds. */
    long nowNanos() {
        return clock.getAsLong();
    }

    void reportProgress(String message) {
        progress.accept(message);
    }

    void warn(String message) {
        warnings.accept(Switchover.WARNING + message);
    }

    /** Throws if the caller has asked to stop. Call it before each step that cannot be undone. */
    void checkNotCancelled() {
        if (cancelRequested && !cancellationDisabled) {
            throw new RedisException("the operation was cancelled");
        }
    }

    /** Ignores cancellation from now on, so that a switch back to the old primary is not left half done. */
    void disableCancellation() {
        cancellationDisabled = true;
    }

    AdminConnections connections() {
        return connections;
    }

    AdminConnection dataNode(NodeAddress address) {
        return connections.dataNode(address);
    }

    AdminConnection sentinel(NodeAddress address) {
        return connections.sentinel(address);
    }

    /** The sentinels that were asked so far. */
    List<NodeAddress> sentinels() {
        return connections.sentinels();
    }

    /** Whether the watcher, too, takes this node for the primary of a shard. */
    boolean isPrimaryInTopology(NodeAddress primary) {
        return watcher.current().shards().stream()
                .anyMatch(shard ->
                        shard.primary() != null && shard.primary().address().equals(primary));
    }

    ReplicationInfo fetchReplicationInfo(NodeAddress node) {
        return parseReplicationInfo(dataNode(node).execute("INFO", "replication"));
    }

    /** Whether two addresses, such as a host name and an IP address, lead to the same process (run ID); false if that is unknown. */
    boolean isSameServer(NodeAddress address, NodeAddress known) {
        AdminConnection other = connections.newConnection(address);
        try {
            String runId = fetchRunId(other);
            return runId != null && runId.equals(fetchRunId(dataNode(known)));
        } catch (RedisException _) {
            return false;
        } finally {
            var _ = other.close();
        }
    }

    private static @Nullable String fetchRunId(AdminConnection node) {
        return new InfoText(node.execute("INFO", "server")).field("run_id");
    }

    ReplicationInfo parseReplicationInfo(String text) {
        return ReplicationAddresses.withTranslatedAddresses(ReplicationInfo.parse(text), this::toReachableAddress);
    }

    /**
     * Applies the user's address translation to an address that a server announces, and maps the result to the node's canonical address
     * ({@code known}).
     */
    NodeAddress toReachableAddress(NodeAddress announced) {
        return watcher.known(watcher.deployment().addressTranslation().apply(announced));
    }

    /** Polls the condition until it holds; false on timeout. */
    boolean await(Duration timeout, BooleanSupplier condition) {
        long deadlineNanos = nowNanos() + timeout.toNanos();
        while (!condition.getAsBoolean()) {
            if (nowNanos() - deadlineNanos >= 0) {
                return false;
            }
            pause();
        }
        return true;
    }

    void pause() {
        LockSupport.parkNanos(POLL_INTERVAL_NANOS);
    }

    /** Repeats the step until it succeeds or the timeout has passed. Returns null after a success, else the last failure. */
    @Nullable
    RedisException retry(Duration timeout, Runnable step) {
        RedisException[] lastFailure = {null};
        boolean done = await(timeout, () -> {
            try {
                step.run();
                return true;
            } catch (RedisException e) {
                lastFailure[0] = e;
                return false;
            }
        });
        return done ? null : lastFailure[0];
    }

    @Override
    public void close() {
        connections.close();
    }
}
