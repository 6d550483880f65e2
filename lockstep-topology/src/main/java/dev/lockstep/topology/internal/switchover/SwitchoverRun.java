package dev.lockstep.topology.internal.switchover;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Switchover;
import dev.lockstep.topology.SwitchoverException;
import dev.lockstep.topology.TopologyWatcher;
import dev.lockstep.topology.internal.AdminConnection;
import dev.lockstep.topology.internal.InfoText;
import dev.lockstep.topology.internal.decide.ReplicationAddresses;
import io.lettuce.core.RedisException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * One switchover under way: its connections, its clock, and whether the caller has asked it to stop.
 *
 * <p>It runs on a thread of its own, so that an interrupt of the caller cannot cut short the restoring of settings.
 */
public final class SwitchoverRun implements AutoCloseable {

    /** The name of a switchover's connections in {@code CLIENT LIST}. */
    public static final String CLIENT_NAME = "lockstep-switchover";

    private static final long PAUSE = Duration.ofMillis(3).toNanos();

    private final TopologyWatcher watcher;
    private final boolean acceptsDifferences;
    private final Consumer<String> progress;
    private final AdminConnections connections;
    private final LongSupplier clock;
    private volatile boolean stopped;
    private boolean carriedThrough;

    private SwitchoverRun(
            TopologyWatcher watcher,
            AdminConnections connections,
            LongSupplier clock,
            boolean acceptsDifferences,
            Consumer<String> progress) {
        this.watcher = watcher;
        this.acceptsDifferences = acceptsDifferences;
        this.progress = progress;
        this.connections = connections;
        this.clock = clock;
    }

    public static Switchover run(
            TopologyWatcher watcher,
            AdminConnections connections,
            LongSupplier clock,
            @Nullable NodeAddress target,
            boolean acceptsDifferences,
            Consumer<String> progress) {
        SwitchoverRun run = new SwitchoverRun(watcher, connections, clock, acceptsDifferences, progress);
        CompletableFuture<Switchover> result = new CompletableFuture<>();
        Thread thread = new Thread(() -> run.complete(result, target), "lockstep-switchover");
        thread.start();
        boolean interrupted = false;
        while (true) {
            try {
                return result.get();
            } catch (InterruptedException e) {
                interrupted = true;
                run.stopped = true;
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

    /** The caller goes on when the connections are closed: another run would take them for a rival's. */
    private void complete(CompletableFuture<Switchover> result, @Nullable NodeAddress target) {
        try {
            Switchover done;
            try (this) {
                done = carriedOut(target == null ? null : watcher.known(target));
            }
            result.complete(done);
        } catch (Throwable e) { // an Error too is the caller's to see
            result.completeExceptionally(e);
        }
    }

    private Switchover carriedOut(@Nullable NodeAddress target) {
        return switch (watcher.deployment().mode()) {
            case SENTINEL -> new SentinelSwitchover(this).run(target);
            case CLUSTER -> new ClusterSwitchover(this).run(target);
            case STANDALONE ->
                throw SwitchoverErrors.refused(
                        "redis:// names a server that no sentinel watches, so its clients would not learn of"
                                + " another primary; give the sentinels (redis-sentinel://host:26379#name) or a cluster"
                                + " (redis-cluster://host:port)");
        };
    }

    TopologyWatcher watcher() {
        return watcher;
    }

    boolean acceptsDifferences() {
        return acceptsDifferences;
    }

    /** Monotonic nanoseconds. */
    long now() {
        return clock.getAsLong();
    }

    void tell(String what) {
        progress.accept(what);
    }

    void warn(String what) {
        tell(Switchover.WARNING + what);
    }

    /** Throws if the caller has asked to stop. Call it before each step that cannot be undone. */
    void orStop() {
        if (stopped && !carriedThrough) {
            throw new RedisException("it was stopped");
        }
    }

    /** Ignores requests to stop from now on: half a reversal would be worse than a whole one. */
    void carryThrough() {
        carriedThrough = true;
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
    boolean believes(NodeAddress primary) {
        return watcher.current().shards().stream()
                .anyMatch(shard ->
                        shard.primary() != null && shard.primary().address().equals(primary));
    }

    /** What a data node says of itself now. */
    ReplicationInfo replication(NodeAddress node) {
        return read(dataNode(node).ask("INFO", "replication"));
    }

    /** Whether an address, such as a host name that only some servers use, leads to a data node that is known by another one. */
    boolean isSame(NodeAddress address, NodeAddress known) {
        AdminConnection other = connections.another(address);
        try {
            String process = process(other);
            return process != null && process.equals(process(dataNode(known)));
        } catch (RedisException e) {
            return false;
        } finally {
            CompletableFuture<Void> unused = other.close();
        }
    }

    private static @Nullable String process(AdminConnection node) {
        return new InfoText(node.ask("INFO", "server")).field("run_id");
    }

    ReplicationInfo read(String text) {
        return ReplicationAddresses.translated(ReplicationInfo.parse(text), this::reached);
    }

    /** The address at which this process reaches the server that announces this address. */
    NodeAddress reached(NodeAddress announced) {
        return watcher.known(watcher.deployment().addressTranslation().apply(announced));
    }

    /** Polls the condition until it holds; false if it does not within the bound. */
    boolean await(Duration bound, BooleanSupplier condition) {
        long until = now() + bound.toNanos();
        while (!condition.getAsBoolean()) {
            if (now() - until >= 0) {
                return false;
            }
            pause();
        }
        return true;
    }

    void pause() {
        LockSupport.parkNanos(PAUSE);
    }

    /** Repeats the step until it succeeds or the bound has passed. Returns null after a success, else the last failure. */
    @Nullable
    RedisException insist(Duration bound, Runnable step) {
        RedisException[] last = {null};
        boolean done = await(bound, () -> {
            try {
                step.run();
                return true;
            } catch (RedisException e) {
                last[0] = e;
                return false;
            }
        });
        return done ? null : last[0];
    }

    @Override
    public void close() {
        connections.close();
    }
}
