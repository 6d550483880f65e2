package dev.lockstep.client;

import dev.lockstep.client.internal.history.Floors;
import dev.lockstep.client.internal.path.ClientCore;
import dev.lockstep.client.internal.path.PubSubs;
import dev.lockstep.client.internal.runtime.Environment;
import dev.lockstep.client.internal.runtime.Limits;
import dev.lockstep.client.internal.runtime.SystemScheduler;
import dev.lockstep.client.internal.runtime.TopologySource;
import dev.lockstep.client.lettuce.NodeClient;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NetworkThreads;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Switchover;
import dev.lockstep.topology.SwitchoverException;
import dev.lockstep.topology.Topology;
import dev.lockstep.topology.TopologyException;
import dev.lockstep.topology.TopologyWatcher;
import dev.lockstep.topology.internal.KeySlot;
import io.lettuce.core.codec.RedisCodec;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.pubsub.StatefulRedisPubSubConnection;
import io.lettuce.core.resource.ClientResources;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A deployment (one server, a Sentinel group, a Redis Cluster) as one consistent cache: the entry to everything.
 *
 * <pre>{@code
 * try (Lockstep cache = Lockstep.connect("redis-sentinel://:mypassword@127.0.0.1:26379#mymaster")) {
 *     cache.primary().sync().set("foo", "bar");
 *     cache.replica().sync().get("foo"); // "bar": always, not usually
 * }
 * }</pre>
 *
 * <p>Thread-safe and made to be shared: one instance per deployment and process, closed at the end. It follows failovers,
 * replicas that come and go, sentinels that move, and slots that change hands, for as long as it is open.
 */
public final class Lockstep implements AutoCloseable {

    private static final Logger log = LoggerFactory.getLogger(Lockstep.class);

    private final @Nullable NetworkThreads ownThreads;
    private final TopologyWatcher watcher;
    private final NodeClient nodes;
    private final SystemScheduler scheduler = new SystemScheduler();
    private final Listeners listeners;
    private final LockstepStats stats;
    private final ClientCore core;
    private final PubSubs pubSubs;
    private final View<String, String> primary;
    private final View<String, String> replica;
    private final View<String, String> session;

    /**
     * Connects to the deployment that a URI names, such as {@code
     * redis-sentinel://:password@host1:26379,host2:26379?socketTimeout=100ms#mymaster} or {@code redis://host:6379}.
     *
     * @throws TopologyException if no primary is found and verified, saying what was seen instead
     * @throws IllegalArgumentException if the URI cannot be read
     */
    public static Lockstep connect(String uri) {
        return builder(uri).connect();
    }

    /** Everything that a URI does not say. */
    public static Builder builder(String uri) {
        return builder(Deployment.parse(uri));
    }

    /** Everything that the deployment does not say; what it can say is in {@link Deployment#toBuilder()}. */
    public static Builder builder(Deployment deployment) {
        return new Builder(deployment);
    }

    private Lockstep(Builder builder) {
        Deployment deployment = builder.deployment;
        ownThreads = builder.resources == null ? NetworkThreads.start() : null;
        ClientResources resources =
                ownThreads == null ? Objects.requireNonNull(builder.resources) : ownThreads.resources();
        try {
            watcher = builder.later
                    ? TopologyWatcher.openLater(deployment, resources)
                    : TopologyWatcher.open(deployment, resources);
        } catch (RuntimeException e) {
            if (ownThreads != null) {
                ownThreads.close();
            }
            throw e;
        }
        nodes = new NodeClient(resources, deployment.clientOptions());
        listeners = new Listeners(builder.listeners);
        stats = new LockstepStats(listeners.counters());
        int slots = deployment.mode() == Deployment.Mode.CLUSTER ? KeySlot.COUNT : 0;
        Environment environment = new Environment(
                deployment,
                resources,
                scheduler,
                node -> nodes.connect(deployment.dataNode(node)),
                new TopologySource.Watched(watcher, slots),
                listeners);
        Limits limits = new Limits(
                builder.heldCalls, builder.heldBytes, builder.journalBytes, builder.replicaPatience, builder.uncovered);
        Floors floors = Floors.shared(listeners.rollbacksOf(null));
        core = new ClientCore(environment, limits, builder.keyTimeouts, builder.onRollback, floors);
        pubSubs = new PubSubs(deployment, resources, core.routes);
        primary = new View<>(core, core.policy, StringCodec.UTF8);
        replica = new View<>(core, core.policy.readingReplicas(true), StringCodec.UTF8);
        session = new View<>(core, core.policy.readingReplicas(false), StringCodec.UTF8);
        watcher.addListener((before, after) -> follow(after));
        follow(watcher.current());
        scheduler.every(TimeUnit.SECONDS.toNanos(1), () -> pubSubs.beat(scheduler.now()));
    }

    private void follow(Topology topology) {
        core.routes.follow(topology);
        pubSubs.follow();
    }

    /** Reads and writes on the primary. */
    public View<String, String> primary() {
        return primary;
    }

    /**
     * Reads from a replica that holds everything the views of this Lockstep have written or read under the same keys: waits
     * for one to catch up, and asks the primary only if none can. Writes go to the primary.
     */
    public View<String, String> replica() {
        return replica;
    }

    /**
     * Reads from whichever copy now holds everything the views of this Lockstep have written or read under the same keys.
     * Writes go to the primary.
     */
    public View<String, String> session() {
        return session;
    }

    /** A session of its own, which has seen nothing yet. */
    public Session newSession() {
        return new Session(core, listeners, false);
    }

    /**
     * A session, such as that of one request, that shares its sight with the views of this Lockstep: it sees what they have
     * written or read, and they see what it writes. Its token is only about what it has seen itself.
     */
    public Session newJoinedSession() {
        return new Session(core, listeners, true);
    }

    /**
     * A session that has seen what another one, here or in another process, had seen when it gave {@code token}. What a
     * failover has taken back since then is told to the listener at once.
     */
    public Session newSession(SessionToken token) {
        Session continued = newSession();
        continued.continueFrom(token);
        return continued;
    }

    /**
     * A connection to the primary for one caller: transactions, SELECT, WAIT and whatever else has a state.
     *
     * @throws UnsupportedOperationException on a Redis Cluster, where a connection serves one slot: see {@link
     *     #exclusive(String)}
     */
    public Exclusive<String, String> exclusive() {
        return exclusive(StringCodec.UTF8);
    }

    /** An exclusive connection with keys and values of other types; as {@link #exclusive()}. */
    public <K, V> Exclusive<K, V> exclusive(RedisCodec<K, V> codec) {
        return primary.codec(codec).exclusive();
    }

    /**
     * A connection for one caller to the primary that owns {@code key}, for this key and all keys of the same slot. On a
     * deployment without slots the key does not matter.
     */
    public Exclusive<String, String> exclusive(String key) {
        return exclusive(StringCodec.UTF8, key);
    }

    /** As {@link #exclusive(String)}, with keys and values of other types. */
    public <K, V> Exclusive<K, V> exclusive(RedisCodec<K, V> codec, K key) {
        return primary.codec(codec).exclusive(key);
    }

    /**
     * A connection for messages, which follows the primary: after a failover its channels and patterns are subscribed again
     * there. What was published in between is lost, as it is with any Redis pub/sub. Events of keys, whose channels begin with {@code
     * __keyspace@} or {@code __keyevent@}, are heard from every primary of a Redis Cluster. The caller closes it.
     */
    public StatefulRedisPubSubConnection<String, String> pubSub() {
        return pubSub(StringCodec.UTF8);
    }

    /** A connection for messages with channels and messages of other types. */
    public <K, V> StatefulRedisPubSubConnection<K, V> pubSub(RedisCodec<K, V> codec) {
        return pubSubs.open(codec);
    }

    /**
     * A connection for the shard channels (SSUBSCRIBE, SPUBLISH; Redis 7.0 and later) of the slot that {@code shardChannel}
     * belongs to, which follows that slot: after a failover, or when the slot has moved, its channels are subscribed again
     * where the slot is. What was published in between is lost. The caller closes it.
     */
    public StatefulRedisPubSubConnection<String, String> pubSub(String shardChannel) {
        return pubSub(StringCodec.UTF8, shardChannel);
    }

    /** As {@link #pubSub(String)}, with channels and messages of other types. */
    public <K, V> StatefulRedisPubSubConnection<K, V> pubSub(RedisCodec<K, V> codec, K shardChannel) {
        return pubSubs.open(codec, core.slotOf(codec, shardChannel));
    }

    /** What happened since the start. */
    public LockstepStats stats() {
        return stats;
    }

    /** The deployment as it was last observed. */
    public Topology topology() {
        return watcher.current();
    }

    /**
     * Makes a replica the primary, without the loss of an acknowledged write, of a Sentinel group or of a cluster of one
     * shard; the servers choose which. Waits until that has taken place, which takes some seconds. For less than a second of
     * them nobody takes writes: calls of this and every other Lockstep wait, those of other clients too, and end as {@code
     * READONLY} errors there.
     *
     * @throws SwitchoverException if it would not be safe, or failed; it says whether anything changed
     */
    public Switchover switchover() {
        return switchTo(null);
    }

    /**
     * Makes one replica, {@code host:port}, the primary of its shard; as {@link #switchover()}. On a Sentinel group this may
     * take ten seconds more, until every sentinel knows that this one is preferred.
     *
     * @throws SwitchoverException if it would not be safe, or failed; it says whether anything changed
     */
    public Switchover switchover(String replica) {
        return switchTo(NodeAddress.parse(replica));
    }

    private Switchover switchTo(@Nullable NodeAddress replica) {
        return Switchover.run(watcher, replica, what -> log.info("{}", what));
    }

    /** Ends all calls that are still open, then closes every connection. */
    @Override
    public void close() {
        if (core.routes.isClosed()) {
            return;
        }
        watcher.close();
        core.routes.close();
        pubSubs.close();
        scheduler.close();
        nodes.close();
        core.deadlines.endAll("before Lockstep was closed");
        if (ownThreads != null) {
            ownThreads.close();
        }
    }

    @Override
    public String toString() {
        return "Lockstep[" + core.environment.deployment() + "]";
    }

    /** What a {@link Lockstep} is made from. Not thread-safe. */
    public static final class Builder {

        private final Deployment deployment;
        private final List<LockstepListener> listeners = new ArrayList<>();
        private final Map<String, Duration> keyTimeouts = new HashMap<>();
        private OnRollback onRollback = OnRollback.REPORT;
        private OnUncovered uncovered = OnUncovered.WAIT;
        private int heldCalls = 65_536;
        private long heldBytes = 64L << 20;
        private long journalBytes = 16L << 20;
        private Duration replicaPatience = Duration.ofMillis(500);
        private @Nullable ClientResources resources;
        private boolean later;

        private Builder(Deployment deployment) {
            this.deployment = deployment;
        }

        /** Somebody to tell of failovers, rollbacks and replicas; may be called several times. */
        public Builder listener(LockstepListener listener) {
            listeners.add(listener);
            return this;
        }

        /** What views do by default when a failover took back what they had seen. Default: report. */
        public Builder onRollback(OnRollback choice) {
            onRollback = choice;
            return this;
        }

        /** What becomes of a call to a slot of a Redis Cluster that no shard owns. Default: it waits. */
        public Builder onUncovered(OnUncovered choice) {
            uncovered = choice;
            return this;
        }

        /**
         * A shorter timeout for calls whose first key begins with {@code prefix}, on every view: for a use of Redis that should fail
         * fast, such as a rate limiter. Of several prefixes that match, the longest counts. Exclusive connections keep their timeout.
         */
        public Builder keyTimeout(String prefix, Duration timeout) {
            if (timeout.isNegative() || timeout.isZero()) {
                throw new IllegalArgumentException("The timeout of the keys " + prefix + "… is " + timeout.toMillis()
                        + " ms; expected more than zero");
            }
            keyTimeouts.put(prefix, timeout);
            return this;
        }

        /** How many calls per shard may wait for a primary; further ones fail at once. Default: 65,536. */
        public Builder heldCalls(int most) {
            heldCalls = (int) atLeastOne("heldCalls", most);
            return this;
        }

        /** How many bytes of arguments the calls that wait for a primary may have. Default: 64 MiB. */
        public Builder heldBytes(long most) {
            heldBytes = atLeastOne("heldBytes", most);
            return this;
        }

        /**
         * How many bytes per shard remember acknowledged writes that are not yet known to be on all replicas, a few dozen
         * each; beyond that the oldest are forgotten, which is counted and told. Default: 16 MiB.
         */
        public Builder journalBytes(long most) {
            journalBytes = atLeastOne("journalBytes", most);
            return this;
        }

        /**
         * How long a read of a {@code replica()} view waits for a replica to catch up before the primary is asked. Default:
         * 500 ms, and never beyond the call's own time.
         */
        public Builder replicaPatience(Duration patience) {
            replicaPatience = patience;
            return this;
        }

        /** Lettuce's threads and timers, to share them with other clients; who passes them in closes them. */
        public Builder clientResources(ClientResources shared) {
            resources = shared;
            return this;
        }

        /**
         * Does nothing.
         *
         * @deprecated the event loop makes all calls. To make many calls from one thread, use {@link View#batch} or {@link View#async()}
         */
        @Deprecated
        public Builder callerRunsLoop(boolean choice) {
            return this;
        }

        /**
         * Finds and verifies the primary.
         *
         * @throws TopologyException if there is none, saying what was seen instead
         */
        public Lockstep connect() {
            later = false;
            return new Lockstep(this);
        }

        /**
         * Returns at once, also while there is no primary yet: an application may start before its servers. Calls wait for
         * the primary within their time; what then keeps them waiting is in their exception.
         */
        public Lockstep connectLater() {
            later = true;
            return new Lockstep(this);
        }

        private static long atLeastOne(String what, long value) {
            if (value < 1) {
                throw new IllegalArgumentException(what + " is " + value + "; expected at least 1");
            }
            return value;
        }
    }
}
