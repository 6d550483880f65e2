package dev.lockstep.drill.internal.client;

import dev.lockstep.client.Consistency;
import dev.lockstep.client.Lockstep;
import dev.lockstep.client.NotSentException;
import dev.lockstep.client.View;
import dev.lockstep.drill.FaultKind;
import dev.lockstep.drill.internal.faults.Daemons;
import dev.lockstep.drill.internal.faults.DrillRunner;
import dev.lockstep.drill.internal.faults.DrilledServers;
import dev.lockstep.drill.internal.faults.FaultObserver;
import dev.lockstep.drill.internal.faults.SlotPlacement;
import dev.lockstep.drill.internal.faults.Waiter;
import dev.lockstep.local.LocalRedisException;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.Promise;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisException;
import io.lettuce.core.RedisURI;
import io.lettuce.core.ScriptOutputType;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.api.sync.RedisCommands;
import io.lettuce.core.cluster.SlotHash;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A drill workload that records whether replica reads keep working while a shard has no primary; {@link AvailabilityChecker} evaluates the
 * records. During the outage, three threads block in a DEL, a script and a BLPOP. Others read through the same client, and one checks the
 * replicas over plain Lettuce connections.
 *
 * <p>The probe has its own client, which is idle between faults. A client under load may have seen a write that no replica has, and then
 * must not read from a replica. An idle client has seen nothing beyond the primary's replication position just before the fault.
 */
final class AvailabilityProbe implements FaultObserver, DrillRunner.Resource {

    private static final Logger LOG = LoggerFactory.getLogger(AvailabilityProbe.class);

    private static final Duration TIMEOUT = Duration.ofSeconds(15);
    private static final Duration SETUP_TIMEOUT = Duration.ofSeconds(2);
    private static final long CHECK_INTERVAL_NANOS = 20_000_000;
    private static final long READ_INTERVAL_NANOS = 100_000_000;

    private final DrilledServers servers;
    private final Lockstep client;
    private final RedisClient lettuceClient;
    private final List<Outage> outages = new ArrayList<>();
    private final List<Thread> threads = new ArrayList<>();
    private @Nullable Outage preparedOutage;

    AvailabilityProbe(DrilledServers servers, List<String> uris) {
        this.servers = servers;
        this.client =
                Lockstep.builder(LockstepAdapter.deployment(uris, TIMEOUT)).connect();
        this.lettuceClient = RedisClient.create();
        lettuceClient.setOptions(ClientOptions.builder().autoReconnect(false).build());
    }

    @Override
    public void beforeFault(FaultKind kind, int shard, List<FaultKind> running) {
        threads.removeIf(thread -> !thread.isAlive());
        // Probe only if the fault removes the primary, no active fault interferes, the previous probe has ended, and
        // the client supports replica reads on this deployment.
        if (!AvailabilityChecker.OUTAGE_FAULTS.contains(kind)
                || !AvailabilityChecker.HARMLESS_FAULTS.containsAll(running)
                || !threads.isEmpty()
                || client.unkeptPromises().containsKey(Promise.REPLICA_READS)) {
            return;
        }
        Outage outage = new Outage(shard);
        try {
            preparedOutage = outage.prepare() ? outage : null;
        } catch (RedisException | LocalRedisException e) {
            LOG.debug("Cannot prepare the read availability check; skipping it for this fault", e);
        }
        if (preparedOutage == null) {
            outage.end();
        }
    }

    @Override
    public void onFaultInjected() {
        if (preparedOutage != null) {
            outages.add(preparedOutage);
            preparedOutage.start();
            preparedOutage = null;
        }
    }

    /** Waits for the calls in flight. Call this once the servers have recovered. */
    List<ProbedOutage> finish() throws InterruptedException {
        for (Thread thread : threads) {
            thread.join(2 * TIMEOUT.toMillis());
            if (thread.isAlive()) {
                throw new IllegalStateException("A Redis call did not return after its timeout. Stack trace: "
                        + List.of(thread.getStackTrace()));
            }
        }
        return outages.stream()
                .map(outage ->
                        new ProbedOutage(outage.shard, outage.fromNanos, outage.replicaCheckTimesNanos, outage.reads))
                .toList();
    }

    @Override
    public void close() {
        client.close();
        lettuceClient.shutdown(Duration.ZERO, SETUP_TIMEOUT);
    }

    /** A prefix that puts keys into a slot of the shard. */
    private String keyPrefixInShard(int shard) {
        BitSet ownedSlots = servers.placement().ownedBy(shard);
        return IntStream.range(0, SlotPlacement.SLOTS)
                .mapToObj(i -> "drill:availability:{" + i + "}:")
                .filter(prefix -> ownedSlots.get(SlotHash.getSlot(prefix)))
                .findFirst()
                .orElseThrow();
    }

    /** The probe of one outage: prepared just before the fault is injected, and started just after. */
    private final class Outage {
        final int shard;
        final List<Long> replicaCheckTimesNanos = new CopyOnWriteArrayList<>();
        final List<ProbedOutage.Read> reads = new CopyOnWriteArrayList<>();
        long fromNanos;

        private final String prefix;
        private final String value = "outage " + outages.size();
        private final List<StatefulRedisConnection<String, String>> replicas = new ArrayList<>();
        private @Nullable Position requiredPosition;
        private volatile boolean ended;

        Outage(int shard) {
            this.shard = shard;
            this.prefix = keyPrefixInShard(shard);
        }

        /**
         * Connects to the replicas and writes the test key. Then waits until the client reads from a replica, and all replicas have reached
         * the primary's replication offset. Returns false if there is no replica, or a wait times out.
         */
        boolean prepare() {
            for (LocalServer replica : servers.replicas(shard)) {
                StatefulRedisConnection<String, String> connection = lettuceClient.connect(RedisURI.builder()
                        .withHost(replica.host())
                        .withPort(replica.port())
                        .withPassword(DrilledServers.PASSWORD.toCharArray())
                        .withTimeout(SETUP_TIMEOUT)
                        .build());
                replicas.add(connection);
                if (servers.placement().shardCount() > 1) {
                    connection.sync().readOnly();
                }
            }
            client.primary().within(SETUP_TIMEOUT).sync().set(prefix + "present", value);
            if (replicas.isEmpty() || !await(this::clientReadsFromReplica)) {
                return false;
            }
            requiredPosition = ReplicationInfo.parse(
                            String.valueOf(servers.primary(shard).command("INFO", "replication")))
                    .position();
            return await(this::canReplicasServeReads);
        }

        private boolean await(BooleanSupplier condition) {
            long deadlineNanos = servers.nowNanos() + SETUP_TIMEOUT.toNanos();
            while (!condition.getAsBoolean()) {
                if (servers.nowNanos() > deadlineNanos) {
                    return false;
                }
                LockSupport.parkNanos(CHECK_INTERVAL_NANOS);
            }
            return true;
        }

        private boolean clientReadsFromReplica() {
            long replicaReadsBefore = client.stats().replicaReads();
            client.replica().within(SETUP_TIMEOUT).sync().get(prefix + "present");
            return client.stats().replicaReads() > replicaReadsBefore;
        }

        private boolean canReplicasServeReads() {
            Position required = Objects.requireNonNull(requiredPosition);
            List<CompletableFuture<Boolean>> replies = replicas.stream()
                    .map(StatefulRedisConnection::async)
                    .map(replica -> replica.get(prefix + "present")
                            .thenCombine(
                                    replica.info("replication"),
                                    (read, info) -> value.equals(read) && isReplicaAt(required, info))
                            .exceptionally(_ -> false)
                            .toCompletableFuture()
                            .completeOnTimeout(false, SETUP_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS))
                    .toList();
            return replies.stream().allMatch(CompletableFuture::join);
        }

        /** Whether the INFO reply is from a replica with the required replication ID ({@code history}) and at least the required offset. */
        private static boolean isReplicaAt(Position required, String reply) {
            ReplicationInfo info = ReplicationInfo.parse(reply);
            return info.role() == Role.REPLICA
                    && info.position().replicationId().equals(required.replicationId())
                    && info.position().offset() >= required.offset();
        }

        void start() {
            fromNanos = servers.nowNanos();
            // Start three writes that block on the missing primary. They must not hold up the reads of the same
            // client.
            RedisCommands<String, String> shared = client.session().sync();
            spawn(this::deleteAsync);
            spawn(() ->
                    shared.eval("return redis.call('INCR', KEYS[1])", ScriptOutputType.INTEGER, prefix + "counter"));
            spawn(() -> shared.blpop(0.01, prefix + "queue"));
            spawn(this::checkReplicas);
            // Read an existing and a missing key through three views. replica() prefers replicas, and session() uses
            // any node that is fresh enough for the session. any() accepts stale data.
            Map.of(
                            "replica()",
                            client.replica(),
                            "session()",
                            client.session(),
                            "any()",
                            client.replica().reading(Consistency.any()))
                    .forEach((name, view) -> {
                        spawn(() -> keepReading(name, view, "present", value));
                        spawn(() -> keepReading(name, view, "absent", null));
                    });
        }

        /** The client tracks only an asynchronous write as pending, since a blocked thread cannot read. */
        private void deleteAsync() {
            Waiter.join(client.session().async().del(prefix + "deleted").toCompletableFuture());
        }

        /**
         * Runs the task on a new thread. When the task ends, the probing of this outage ends too, unless its command was never sent.
         *
         * <p>The reason is that a sent command may have reached a primary. The client then requires a higher replication offset of the
         * replicas, so it is correct for later reads to wait.
         */
        private void spawn(Runnable task) {
            threads.add(Daemons.start("drill-availability", () -> {
                boolean sent = true;
                try {
                    task.run();
                } catch (RedisException e) {
                    sent = !(e instanceof NotSentException);
                    LOG.debug("A call failed while the primary was down, as expected", e);
                } finally {
                    if (sent) {
                        ended = true;
                    }
                }
            }));
        }

        /** Records the time of each check in which all replicas could serve the read. The first failed check ends the probing. */
        private void checkReplicas() {
            try {
                for (long checkStartNanos = servers.nowNanos();
                        canReplicasServeReads() && !ended;
                        checkStartNanos = servers.nowNanos()) {
                    replicaCheckTimesNanos.add(checkStartNanos);
                    LockSupport.parkNanos(CHECK_INTERVAL_NANOS);
                }
            } finally {
                end();
            }
        }

        private void keepReading(String viewName, View<String, String> view, String key, @Nullable String expected) {
            while (!ended) {
                LockSupport.parkNanos(READ_INTERVAL_NANOS);
                long invokedNanos = servers.nowNanos();
                String failure;
                boolean wrongValue = false;
                try {
                    String read = view.sync().get(prefix + key);
                    wrongValue = !Objects.equals(read, expected);
                    failure = wrongValue ? "unexpected value " + read : null;
                } catch (RuntimeException e) {
                    failure = e.getClass().getSimpleName();
                }
                reads.add(new ProbedOutage.Read(
                        (expected == null ? "of a nonexistent key via " : "of an existing key via ") + viewName,
                        invokedNanos,
                        servers.nowNanos(),
                        failure,
                        wrongValue));
            }
        }

        void end() {
            ended = true;
            replicas.forEach(StatefulRedisConnection::close);
        }
    }
}
