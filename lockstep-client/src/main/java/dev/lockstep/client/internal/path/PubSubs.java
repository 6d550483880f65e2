package dev.lockstep.client.internal.path;

import dev.lockstep.client.NoPrimaryException;
import dev.lockstep.client.internal.link.Landing;
import dev.lockstep.client.internal.route.Routes;
import dev.lockstep.client.internal.route.ShardRoute;
import dev.lockstep.client.internal.runtime.Scheduler;
import dev.lockstep.client.lettuce.FollowingPubSub;
import dev.lockstep.client.lettuce.PubSubClient;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.ErrorReplies;
import dev.lockstep.topology.internal.PollBudget;
import io.lettuce.core.ClientOptions;
import io.lettuce.core.ClientOptions.DisconnectedBehavior;
import io.lettuce.core.RedisChannelHandler;
import io.lettuce.core.RedisException;
import io.lettuce.core.RedisURI;
import io.lettuce.core.codec.RedisCodec;
import io.lettuce.core.protocol.DefaultEndpoint;
import io.lettuce.core.pubsub.StatefulRedisPubSubConnection;
import io.lettuce.core.resource.ClientResources;
import io.netty.util.concurrent.FastThreadLocalThread;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The Pub/Sub connections. Each follows the primary of its slot's shard, or of any one shard if it has no slot. Thread-safe.
 *
 * <p>Only these connections may reconnect by Lettuce's own means, since a repeated subscription changes nothing.
 */
public final class PubSubs {

    private static final Logger log = LoggerFactory.getLogger(PubSubs.class);

    private static final int ANY_SLOT = -1;

    /** Beats are counted instead of seconds, so that a pause of this process is no silence of the server. */
    private static final int BEATS_PER_PING = 2;

    private static final long POLL = TimeUnit.MILLISECONDS.toNanos(20);
    /** A lost connection dials at least this often, also if the topology finds no server. */
    private static final long LONGEST_WAIT = TimeUnit.SECONDS.toNanos(10);

    private static final int MOST_MISSES_AT_START = 20;

    private volatile Deployment deployment;
    private final Scheduler scheduler;
    private final PubSubClient client;
    private final Routes routes;

    /** A listener that restarts on another node could get a message again, since the cluster bus reaches that node later. */
    private final AtomicInteger preferredShard;

    private final List<Following> open = new CopyOnWriteArrayList<>();

    /** One connection, and the shard that it follows. */
    private static final class Following {

        final int slot;
        /** Lettuce reads the URI at each reconnect, so changing its host moves the connection. */
        final RedisURI uri;

        final FollowingPubSub<?, ?> connection;
        final Subscriber subscriber;
        volatile ShardRoute shard;
        volatile @Nullable KeyEvents<?, ?> events;

        // Confined to the timer thread.
        private @Nullable Future<String> ping;
        private int beatsSincePing;

        Following(int slot, RedisURI uri, FollowingPubSub<?, ?> connection, ShardRoute shard) {
            this.slot = slot;
            this.uri = uri;
            this.connection = connection;
            this.shard = shard;
            this.subscriber =
                    new Subscriber(() -> this.shard, () -> endpoint(this).disconnect());
        }

        /** Sends a PING if one is due. False if the last one got no reply, although the server answers the topology's probes. */
        boolean beat() {
            Future<String> last = ping;
            if (last != null && ++beatsSincePing < BEATS_PER_PING) {
                return true;
            }
            boolean silent = last != null && !last.isDone();
            if (silent && shard.context.answersProbes(address())) {
                ping = null;
                return false;
            }
            if (!silent && connection.isOpen()) {
                beatsSincePing = 0;
                ping = connection.ping();
            }
            return true;
        }

        NodeAddress address() {
            return new NodeAddress(uri.getHost(), uri.getPort());
        }
    }

    public PubSubs(Deployment deployment, ClientResources resources, Scheduler scheduler, Routes routes) {
        this.deployment = deployment;
        this.scheduler = scheduler;
        this.routes = routes;
        this.preferredShard = new AtomicInteger(Long.hashCode(scheduler.now())); // spreads the processes

        this.client = new PubSubClient(resources, options(deployment));
        client.allowSlowHandshakes(deployment);
        client.dialAfter(this::whenWorthDialling);
        routes.onNewPrimary = this::follow;
    }

    private static ClientOptions options(Deployment deployment) {
        return deployment
                .clientOptions()
                .mutate()
                .autoReconnect(true)
                // This makes a subscription wait while Lettuce reconnects.
                .disconnectedBehavior(DisconnectedBehavior.ACCEPT_COMMANDS)
                .build();
    }

    /** Takes the settings that the endpoint has turned out to need. */
    public void speak(Deployment as) {
        deployment = as;
        client.setOptions(options(as));
    }

    /** While the shard has no primary, only the topology dials. */
    @SuppressWarnings("ReferenceEquality") // each connection has its own URI
    private CompletableFuture<?> whenWorthDialling(RedisURI uri) {
        for (Following following : open) {
            if (following.uri == uri) {
                return when(() -> following.shard.primary.process() != null || isClosed(following), LONGEST_WAIT);
            }
        }
        return CompletableFuture.completedFuture(null);
    }

    /** A future that is done when the condition holds, or the time is up. */
    private CompletableFuture<?> when(BooleanSupplier condition, long nanos) {
        CompletableFuture<@Nullable Void> done = new CompletableFuture<>();
        poll(condition, scheduler.now() + nanos, done);
        return done;
    }

    private void poll(BooleanSupplier condition, long until, CompletableFuture<@Nullable Void> done) {
        if (condition.getAsBoolean() || scheduler.now() - until >= 0) {
            done.complete(null);
        } else {
            scheduler.later(POLL, () -> poll(condition, until, done));
        }
    }

    /** Asks a new socket where it has landed. */
    private CompletableFuture<Landing> ask(FollowingPubSub<?, ?> connection, RedisURI uri) {
        NodeAddress address = new NodeAddress(uri.getHost(), uri.getPort());
        if (!deployment.isGreeted()) {
            return CompletableFuture.completedFuture(Landing.of(address, null, null));
        }
        return ErrorReplies.ifOffered(connection.info("server"))
                .thenCombine(
                        ErrorReplies.ifOffered(connection.info("replication")),
                        (server, replication) -> Landing.of(address, server, replication));
    }

    /** Connects to the server that gets the calls, so that no reconnect loses the first messages. If that takes long, it moves later. */
    private <K, V> FollowingPubSub<K, V> connect(RedisCodec<K, V> codec, int slot, RedisURI uri, ShardRoute shard) {
        long patience = deployment.connectTimeout().toNanos();
        scheduler.await(when(() -> shard.primary.process() != null, patience), patience);
        for (int misses = 0; ; misses++) {
            FollowingPubSub<K, V> connection = client.connect(codec, uri);
            CompletableFuture<Landing> landing = ask(connection, uri);
            scheduler.await(landing, patience);
            boolean missed = landing.isDone()
                    && !landing.isCompletedExceptionally()
                    && shard.primary.process() != null
                    && shard.primary.admit(landing.join()) == null;
            if (!missed || misses == MOST_MISSES_AT_START) {
                listen(add(slot, uri, connection, shard, landing), connection, codec);
                return connection;
            }
            scheduler.later(PollBudget.MISS_STAYS, () -> {
                CompletableFuture<Void> unused = connection.closeAsync();
            });
        }
    }

    /** Opens a connection for all channels except shard channels. */
    public <K, V> StatefulRedisPubSubConnection<K, V> open(RedisCodec<K, V> codec) {
        return open(codec, ANY_SLOT);
    }

    /** Opens a connection for the shard channels of one slot. */
    public <K, V> StatefulRedisPubSubConnection<K, V> open(RedisCodec<K, V> codec, int slot) {
        ShardRoute shard =
                routes.isClosed() ? null : slot == ANY_SLOT ? routes.any(preferredShard.get()) : routes.owner(slot);
        NodeAddress to = shard == null ? null : shard.primary.target();
        if (shard == null || to == null) {
            throw new NoPrimaryException("No connection for messages was opened: "
                    + (routes.isClosed() ? "this Lockstep is closed" : "there is no primary"));
        }
        try {
            return connect(codec, slot, deployment.dataNode(to), shard);
        } catch (RedisException e) {
            preferredShard.incrementAndGet();
            throw new NoPrimaryException(
                    "No connection for messages was opened to the primary " + to + ": " + e.getMessage());
        }
    }

    /** Makes the connection follow what a cluster does to its subscriptions. */
    private <K, V> void listen(Following following, FollowingPubSub<K, V> connection, RedisCodec<K, V> codec) {
        connection.onLossOfShardChannels(
                () -> following.shard.suspectPrimary("it ended the subscription of a shard channel"));
        if (following.slot == ANY_SLOT && routes.sharded()) {
            KeyEvents<K, V> events = new KeyEvents<>(connection, other -> open(codec, other));
            following.events = events;
            connection.onKeyEvents(() -> {
                CompletableFuture<Void> spread = events.spread(routes.all(), following.shard);
                if (!(Thread.currentThread() instanceof FastThreadLocalThread)) { // an event loop must not wait
                    spread.orTimeout(deployment.timeout().toMillis(), TimeUnit.MILLISECONDS)
                            .exceptionally(e -> null) // the next beat tries again
                            .join();
                }
            });
        }
    }

    private <K, V> CompletableFuture<FollowingPubSub<K, V>> open(RedisCodec<K, V> codec, ShardRoute shard) {
        NodeAddress to = shard.primary.target();
        if (to == null) {
            return CompletableFuture.failedFuture(new NoPrimaryException("shard " + shard.name() + " has no primary"));
        }
        RedisURI uri = deployment.dataNode(to);
        return client.connectAsync(codec, uri).thenApply(connection -> {
            add(ANY_SLOT, uri, connection, shard, ask(connection, uri));
            return connection;
        });
    }

    private Following add(
            int slot,
            RedisURI uri,
            FollowingPubSub<?, ?> connection,
            ShardRoute shard,
            CompletableFuture<Landing> landing) {
        open.removeIf(following -> !following.connection.isOpen() && isClosed(following));
        Following following = new Following(slot, uri, connection, shard);
        open.add(following);
        landing.thenAccept(following.subscriber::landed);
        connection.onReconnect(() -> {
            following.subscriber.dialled();
            ask(connection, uri).thenAccept(following.subscriber::landed);
        });
        follow(following); // the primary may have changed during the connect
        return following;
    }

    /** Moves each connection to its present primary, after the topology or the link of a lane has changed. */
    public void follow() {
        open.forEach(this::follow);
    }

    private void follow(Following following) {
        List<ShardRoute> shards = routes.all();
        ShardRoute owner = following.slot == ANY_SLOT ? following.shard : routes.namedOwner(following.slot);
        if (owner == null) {
            return; // the slot has no owner now
        }
        ShardRoute shard = shards.contains(owner) ? owner : shards.get(0);
        NodeAddress to = shard.primary.target();
        following.shard = shard;
        if (to != null && !isAt(following.uri, to)) {
            // Lettuce reconnects to the new address, and subscribes again.
            following.uri.setHost(to.host());
            following.uri.setPort(to.port());
            following.subscriber.movedTo(to);
        } else if (!isClosed(following)) {
            following.subscriber.follow();
        }
    }

    /**
     * Reconnects the connections that have gone silent. A connection that only listens does not notice that a firewall or a load
     * balancer has dropped it. One thread must call this method once a second.
     */
    public void beat() {
        for (Following following : open) {
            try {
                KeyEvents<?, ?> events = following.events;
                if (events != null) {
                    events.spread(routes.all(), following.shard);
                }
                if (!isClosed(following) && !following.beat()) {
                    log.info("The connection for messages to {} has gone silent; reconnecting", following.address());
                    endpoint(following).disconnect();
                }
            } catch (RuntimeException e) { // the connection may be closing; the others still need their check
                log.debug("A connection for messages could not be checked", e);
            }
        }
    }

    public boolean isEmpty() {
        return open.stream().allMatch(PubSubs::isClosed);
    }

    private static boolean isAt(RedisURI uri, NodeAddress node) {
        return uri.getHost().equals(node.host()) && uri.getPort() == node.port();
    }

    private static boolean isClosed(Following following) {
        return ((RedisChannelHandler<?, ?>) following.connection).isClosed();
    }

    private static DefaultEndpoint endpoint(Following following) {
        return (DefaultEndpoint) ((RedisChannelHandler<?, ?>) following.connection).getChannelWriter();
    }

    public void close() {
        client.close();
    }
}
