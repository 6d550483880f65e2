package dev.lockstep.client;

import dev.lockstep.client.internal.history.SessionFloors;
import dev.lockstep.client.internal.path.ClientCore;
import dev.lockstep.client.internal.replica.ReplicaPreference;
import dev.lockstep.client.internal.route.Readiness;
import dev.lockstep.client.internal.runtime.Limits;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Promise;
import dev.lockstep.topology.Switchover;
import dev.lockstep.topology.SwitchoverException;
import dev.lockstep.topology.Topology;
import dev.lockstep.topology.TopologyException;
import dev.lockstep.topology.TopologyWatcher;
import io.lettuce.core.ReadFrom;
import io.lettuce.core.codec.RedisCodec;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.protocol.ProtocolVersion;
import io.lettuce.core.pubsub.StatefulRedisPubSubConnection;
import io.lettuce.core.resource.ClientResources;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The client's entry point. It presents a deployment (one server, a Sentinel group or a Redis Cluster) as one consistent cache.
 *
 * <pre>{@code
 * try (Lockstep cache = Lockstep.connect("redis-sentinel://:mypassword@127.0.0.1:26379#mymaster")) {
 *     cache.primary().sync().set("foo", "bar");
 *     cache.replica().sync().get("foo"); // "bar": always, not usually
 * }
 * }</pre>
 *
 * <p>Thread-safe. Share one instance for each deployment in your process, and close it at the end. While it is open, it follows
 * failovers, replicas that come and go, sentinels that move, and slots that change their owner.
 */
public final class Lockstep implements AutoCloseable {

    private static final Logger log = LoggerFactory.getLogger(Lockstep.class);

    private final ClientRuntime runtime;
    private final TopologyWatcher watcher;
    private final EventPublisher events;
    private final LockstepStats stats;
    private final ClientCore core;
    private final View<String, String> primary;
    private final View<String, String> replica;
    private final View<String, String> session;
    private final View<String, String> primaryPreferred;

    /**
     * Connects to the deployment that a URI names, such as {@code redis://host:6379} or
     * {@code redis-sentinel://:password@host1:26379,host2:26379?socketTimeout=100ms#mymaster}.
     *
     * @throws TopologyException if Lockstep cannot find and verify a primary. The message says what it found instead
     * @throws IllegalArgumentException if the URI is malformed
     */
    public static Lockstep connect(String uri) {
        return builder(uri).connect();
    }

    /** A builder for the settings that a URI cannot express. */
    public static Builder builder(String uri) {
        return builder(Deployment.parse(uri));
    }

    /** A builder for the client's own settings. {@link Deployment#toBuilder()} has the settings of the deployment. */
    public static Builder builder(Deployment deployment) {
        return new Builder(deployment);
    }

    private Lockstep(Builder builder, boolean awaitPrimary) {
        events = new EventPublisher(builder.listeners);
        stats = new LockstepStats(events.counters());
        Limits limits = new Limits(
                builder.heldCalls,
                builder.heldBytes,
                builder.journalBytes,
                builder.maxReplicaWait,
                builder.onUncovered,
                builder.waitForFailover,
                builder.timeoutWithoutFailover,
                builder.maxWaitingThreads,
                builder.shareWaitingLimit);
        SessionFloors floors = events.newSharedFloors(builder.onRollback);
        runtime = new ClientRuntime(
                builder.deployment,
                builder.resources,
                builder.protocol,
                awaitPrimary,
                events,
                environment -> new ClientCore(
                        environment,
                        limits,
                        builder.replicaPreference,
                        builder.keyTimeouts,
                        builder.onRollback,
                        floors));
        watcher = runtime.watcher;
        core = runtime.core;
        primary = new View<>(core, core.policy, StringCodec.UTF8);
        primaryPreferred = primary.reading(Consistency.primaryPreferred());
        replica = new View<>(core, core.policy.withReplicaReads(), StringCodec.UTF8);
        session = new View<>(core, core.policy.withSessionReads(), StringCodec.UTF8);
    }

    /** The view that reads and writes on the primary. A view offers the Redis commands with a fixed consistency, timeout and codec. */
    public View<String, String> primary() {
        return primary;
    }

    /**
     * The view that reads from a replica. That replica has everything that the views of this Lockstep have written or read under the
     * same keys. A read waits for a replica to catch up, and goes to the primary only if none does. Writes go to the primary.
     */
    public View<String, String> replica() {
        return replica;
    }

    /**
     * The view that reads from any node that already has everything that the views of this Lockstep have written or read under the
     * same keys. Writes go to the primary.
     */
    public View<String, String> session() {
        return session;
    }

    /** The view that reads from the primary, and while that is unavailable like {@link #session()}. */
    public View<String, String> primaryPreferred() {
        return primaryPreferred;
    }

    /**
     * Creates a separate session, which has seen nothing yet. A session remembers what it has read and written, so that a lagging replica
     * does not give it older data. Its token passes that state to another session or process.
     */
    public Session newSession() {
        return new Session(core, events, false);
    }

    /**
     * A session that is joined to the views of this Lockstep, for example for one request. It sees what those views have written or
     * read, and they see what it writes. Its token covers only what the session has seen itself.
     */
    public Session newJoinedSession() {
        return new Session(core, events, true);
    }

    /**
     * Creates a session that continues from the {@code token} of another session, of this or another process. If a failover has lost data
     * that the other session had seen, Lockstep reports that to the listeners at once.
     */
    public Session newSession(SessionToken token) {
        Session continued = newSession();
        continued.continueFrom(token);
        return continued;
    }

    /**
     * Opens a connection to the primary for one caller: for transactions, SELECT, WAIT and other commands that need connection state.
     *
     * @throws UnsupportedOperationException on a Redis Cluster, where a connection serves one slot: use {@link #exclusive(String)}.
     *     A cluster of one shard behind a single server's URI allows it
     */
    public Exclusive<String, String> exclusive() {
        return exclusive(StringCodec.UTF8);
    }

    /** As {@link #exclusive()}, with keys and values of other types. */
    public <K, V> Exclusive<K, V> exclusive(RedisCodec<K, V> codec) {
        return primary.codec(codec).exclusive();
    }

    /**
     * Opens a connection for one caller to the primary that owns {@code key}. It serves all keys of that slot. Without a Redis
     * Cluster, the key does not matter.
     */
    public Exclusive<String, String> exclusive(String key) {
        return exclusive(StringCodec.UTF8, key);
    }

    /** As {@link #exclusive(String)}, with keys and values of other types. */
    public <K, V> Exclusive<K, V> exclusive(RedisCodec<K, V> codec, K key) {
        return primary.codec(codec).exclusive(key);
    }

    /**
     * Opens a Pub/Sub connection, which the caller must close. After a failover, it subscribes to its channels and patterns on the new
     * primary. Messages published in between are lost, as always with Redis Pub/Sub. In a Redis Cluster, it receives the keyspace
     * notifications (channels that begin with {@code __keyspace@} or {@code __keyevent@}) of every primary. Without a primary,
     * this waits as long as a call would.
     */
    public StatefulRedisPubSubConnection<String, String> pubSub() {
        return pubSub(StringCodec.UTF8);
    }

    /** As {@link #pubSub()}, with channels and messages of other types. */
    public <K, V> StatefulRedisPubSubConnection<K, V> pubSub(RedisCodec<K, V> codec) {
        awaitFirstPrimaryForPubSub();
        return runtime.pubSubs.open(codec);
    }

    /**
     * Opens a Pub/Sub connection for the shard channels (SSUBSCRIBE, SPUBLISH; Redis 7.0 and later) in the slot of
     * {@code shardChannel}. After a failover or a move of the slot, it subscribes to its channels on the slot's new primary. Messages
     * published in between are lost. The caller must close the connection.
     */
    public StatefulRedisPubSubConnection<String, String> pubSub(String shardChannel) {
        return pubSub(StringCodec.UTF8, shardChannel);
    }

    /** As {@link #pubSub(String)}, with channels and messages of other types. */
    public <K, V> StatefulRedisPubSubConnection<K, V> pubSub(RedisCodec<K, V> codec, K shardChannel) {
        awaitFirstPrimaryForPubSub(); // only then is it known whether there are slots
        return runtime.pubSubs.open(codec, core.slotOf(codec, shardChannel));
    }

    private void awaitFirstPrimaryForPubSub() {
        // The topology has version 0 until the first primary has been verified.
        if (watcher.current().version() == 0 && !core.routes.isClosed()) {
            try {
                watcher.awaitTopology();
            } catch (TopologyException e) {
                throw new NoPrimaryException("Cannot open a Pub/Sub connection. " + e.getMessage());
            }
        }
    }

    /** The counters of this Lockstep since its start. */
    public LockstepStats stats() {
        return stats;
    }

    /**
     * The promises that do not hold on this deployment, each with the reason. Empty where all hold. After {@link
     * Builder#connectLater()}, this waits for the first primary as long as a call would; {@link Topology#unkeptPromises()} does not.
     * If an endpoint hides its replicas, {@link Promise#REPLICA_READS} appears only once the connections to them have failed.
     *
     * @throws TopologyException if no primary has ever been found, so that nothing is known
     */
    public Map<Promise, String> unkeptPromises() {
        if (watcher.current().version() == 0) {
            watcher.awaitTopology();
        }
        return watcher.current().unkeptPromises();
    }

    /**
     * A human-readable reason why calls cannot be sent now; null while calls for all keys can. Sends nothing, so it suits health checks.
     */
    public @Nullable String problem() {
        return Readiness.waitReason(core.routes);
    }

    /**
     * Whether Redis is down: no primary is connected, none is merely slow to answer, and no replica can be promoted. Sends nothing.
     */
    public boolean isDown() {
        return core.routes.isClosed() || Readiness.isDown(core.routes);
    }

    /**
     * A human-readable reason to suspect that this client is partitioned together with a primary that the sentinels have replaced; null
     * normally, and always without sentinels. Calls continue, and {@link #problem()} stays null, unless
     * {@link Deployment#holdWhenIsolated()} is set.
     */
    public @Nullable String isolation() {
        return runtime.isolationReason();
    }

    /** Whether the deployment is a Redis Cluster. With a single server's URI, that is known once the first primary is found. */
    public boolean isCluster() {
        return core.routes.isCluster();
    }

    /** The deployment as Lockstep last observed it. */
    public Topology topology() {
        return watcher.current();
    }

    /**
     * Makes a replica the primary without losing an acknowledged write, in a Sentinel group or a cluster of one shard. The servers
     * choose the replica. This method waits until the switchover is complete, which takes some seconds. For less than a second, no
     * node accepts writes. The calls of every Lockstep wait during that time. The writes of other clients wait too, and then fail with
     * {@code READONLY}.
     *
     * @throws SwitchoverException if the switchover would not be safe, or has failed. The exception says whether anything has changed
     */
    public Switchover switchover() {
        return switchTo(null, false);
    }

    /**
     * As {@link #switchover()}, but makes the given replica ({@code host:port}) the primary of its shard. In a Sentinel group this may
     * take ten seconds longer, until every sentinel knows that this replica is preferred.
     *
     * @throws SwitchoverException if the switchover would not be safe, or has failed. The exception says whether anything has changed
     */
    public Switchover switchover(String replica) {
        return switchTo(NodeAddress.parse(replica), false);
    }

    /**
     * As {@link #switchover(String)}, or as {@link #switchover()} if {@code replica} is null.
     *
     * @param acceptDifferences whether to go on, with a warning in the log, if applications could not log in or write at the new
     *     primary. What could lose an acknowledged write is still refused
     * @throws SwitchoverException if the switchover would not be safe, or has failed. The exception says whether anything has changed
     */
    public Switchover switchover(@Nullable String replica, boolean acceptDifferences) {
        return switchTo(replica == null ? null : NodeAddress.parse(replica), acceptDifferences);
    }

    private Switchover switchTo(@Nullable NodeAddress replica, boolean acceptDifferences) {
        return Switchover.run(
                watcher, replica, acceptDifferences, line -> log.info("{}", line), line -> log.warn("{}", line));
    }

    /**
     * Fails all pending calls, then closes every connection. Before that, it waits up to two seconds until the replicas have the writes of
     * views with {@link RepairPolicy#INVALIDATE}. If a later failover lost those writes, this client could no longer delete their keys.
     */
    @Override
    public void close() {
        runtime.close();
    }

    @Override
    public String toString() {
        return "Lockstep[" + core.environment.deployment() + "]";
    }

    /** The settings of a {@link Lockstep}. Not thread-safe. */
    public static final class Builder {

        private static final long HEAP_BYTES = Runtime.getRuntime().maxMemory();

        private final Deployment deployment;
        private final List<LockstepListener> listeners = new ArrayList<>();
        private final Map<String, Duration> keyTimeouts = new HashMap<>();
        private OnRollback onRollback = OnRollback.REPORT;
        private OnUncovered onUncovered = OnUncovered.WAIT;
        private ReplicaPreference replicaPreference = ReplicaPreference.NONE;
        private @Nullable Boolean waitForFailover;
        private @Nullable Duration timeoutWithoutFailover;
        private IntSupplier maxWaitingThreads = Limits.UNLIMITED;
        private boolean shareWaitingLimit = true;
        private int heldCalls = Math.clamp(HEAP_BYTES / 4096, 65_536, Integer.MAX_VALUE);
        private long heldBytes = Math.max(64L << 20, HEAP_BYTES / 8);
        private long journalBytes = 16L << 20;
        private Duration maxReplicaWait = Duration.ofMillis(500);
        private @Nullable ClientResources resources;
        private ProtocolVersion protocol = ProtocolVersion.RESP3;

        private Builder(Deployment deployment) {
            this.deployment = deployment;
        }

        /** Adds a listener for failovers, rollbacks, lost writes, unsafe settings and changes of replicas. You may add several. */
        public Builder listener(LockstepListener listener) {
            listeners.add(listener);
            return this;
        }

        /** What views do when a failover has rolled back data that they had seen, unless a view overrides it. Default: report it. */
        public Builder onRollback(OnRollback choice) {
            onRollback = choice;
            return this;
        }

        /** What happens to a call whose slot has no owner in a Redis Cluster. With {@code FAIL} it throws at once. Default: it waits. */
        public Builder onUncovered(OnUncovered choice) {
            onUncovered = choice;
            return this;
        }

        /**
         * Sets a shorter timeout, on every view, for calls whose first key begins with {@code prefix}. It suits keys that should fail
         * fast, such as a rate limiter's. The longest matching prefix counts. Exclusive connections keep their timeout.
         */
        public Builder keyTimeout(String prefix, Duration timeout) {
            if (!timeout.isPositive()) {
                throw new IllegalArgumentException("The timeout for the key prefix '" + prefix
                        + "' must be positive, but was " + timeout.toMillis() + " ms");
            }
            keyTimeouts.put(prefix, timeout);
            return this;
        }

        /**
         * Raises the timeout of calls to what a failover of this deployment needs, according to {@code down-after-milliseconds} or {@code
         * cluster-node-timeout}. Where Lockstep cannot read these, it assumes Sentinel's default. A timeout from {@link View#within} or
         * {@link #keyTimeout} is never raised. Default: true, unless the deployment's {@code timeout} is set.
         */
        public Builder waitForFailover(boolean enabled) {
            waitForFailover = enabled;
            return this;
        }

        /**
         * A timeout that is raised only while sentinels or the cluster can promote a replica. So calls wait out a failover, but fail soon
         * if none can come. The deployment's {@code timeout} takes precedence, and so does {@link #waitForFailover}. Default: none.
         */
        public Builder timeoutWithoutFailover(Duration timeout) {
            if (!timeout.isPositive()) {
                throw new IllegalArgumentException(
                        "timeoutWithoutFailover must be positive, but was " + timeout.toMillis() + " ms");
            }
            timeoutWithoutFailover = timeout;
            return this;
        }

        /**
         * How many platform threads may wait for shards that have been unavailable for a second. The calls of further threads fail at once, with
         * an exception that says whether they ran. An asynchronous call counts as a wait of the thread that made it, unless that thread is
         * an event loop. Virtual threads and reads that replicas answer do not count, and threads in blocking commands are counted separately. Default: no
         * limit.
         */
        public Builder maxWaitingThreads(int max) {
            atLeastOne("maxWaitingThreads", max);
            return maxWaitingThreads(() -> max);
        }

        /** The same for a limit that changes, as when several clients share a pool. The supplier must not block. */
        public Builder maxWaitingThreads(IntSupplier max) {
            maxWaitingThreads = max;
            return this;
        }

        /** Whether {@link #maxWaitingThreads} is for all unavailable shards together, instead of for each. Default: true. */
        public Builder shareWaitingLimit(boolean enabled) {
            shareWaitingLimit = enabled;
            return this;
        }

        /** How many calls of each shard may wait for a primary. Further calls fail at once. Default: one for each 4 KiB of the heap, and at least 65,536. */
        public Builder heldCalls(int max) {
            heldCalls = (int) atLeastOne("heldCalls", max);
            return this;
        }

        /** How many bytes the calls of each shard that wait for a primary may take. Default: an eighth of the heap, and at least 64 MiB. */
        public Builder heldBytes(long max) {
            heldBytes = atLeastOne("heldBytes", max);
            return this;
        }

        /**
         * The size of each shard's journal of acknowledged writes that are not yet known to be on all replicas. A write takes a few
         * dozen bytes. A full journal forgets its oldest writes, which Lockstep counts and reports. Default: 16 MiB.
         */
        public Builder journalBytes(long max) {
            journalBytes = atLeastOne("journalBytes", max);
            return this;
        }

        /**
         * How long a read of a {@code replica()} view waits for a replica to catch up before it goes to the primary. The call's
         * timeout applies as well. Default: 500 ms.
         */
        public Builder replicaPatience(Duration maxWait) {
            maxReplicaWait = maxWait;
            return this;
        }

        /**
         * Which replicas get a read first. Another node answers if none matches, is reachable or is fresh enough. Default: all in turn.
         *
         * @param preference {@code subnet:10.0.1.0/24,10.0.2.0/24}, {@code regex:} and a pattern for the host, {@code zone:} and Valkey's
         *     {@code availability-zone}, or {@code lowest-latency}
         * @throws IllegalArgumentException for any other text
         */
        public Builder preferReplicas(String preference) {
            replicaPreference = ReplicaPreference.parse(preference);
            return this;
        }

        /** As {@link #preferReplicas(String)}, for the replicas that Lettuce's setting selects. */
        public Builder preferReplicas(ReadFrom readFrom) {
            replicaPreference = ReplicaPreference.of(readFrom);
            return this;
        }

        /**
         * The protocol of your commands, which decides the shape of raw replies. Near caches and Pub/Sub are not affected. Default: RESP3,
         * or RESP2 if the server lacks it.
         */
        public Builder protocolVersion(ProtocolVersion version) {
            protocol = version;
            return this;
        }

        /** Shares Lettuce's threads and timers with other clients. The caller must close these resources: Lockstep does not. */
        public Builder clientResources(ClientResources shared) {
            resources = shared;
            return this;
        }

        /**
         * Finds and verifies the primary.
         *
         * @throws TopologyException if there is no primary. The message says what Lockstep found instead
         */
        public Lockstep connect() {
            return new Lockstep(this, /* awaitPrimary= */ true);
        }

        /**
         * Returns at once, even if there is no primary yet, so that an application may start before its servers. Calls wait for the
         * primary within their timeout. If a call times out, its exception says why there was no primary.
         */
        public Lockstep connectLater() {
            return new Lockstep(this, /* awaitPrimary= */ false);
        }

        private static long atLeastOne(String name, long value) {
            if (value < 1) {
                throw new IllegalArgumentException(name + " must be at least 1, but was " + value);
            }
            return value;
        }
    }
}
