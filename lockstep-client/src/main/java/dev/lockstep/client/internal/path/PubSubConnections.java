package dev.lockstep.client.internal.path;

import dev.lockstep.client.NoPrimaryException;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.lettuce.FollowingPubSub;
import dev.lockstep.client.internal.lettuce.PubSubClient;
import dev.lockstep.client.internal.link.ReachedServer;
import dev.lockstep.client.internal.route.RoutingTable;
import dev.lockstep.client.internal.route.ShardRoute;
import dev.lockstep.client.internal.runtime.Backoff;
import dev.lockstep.client.internal.runtime.Scheduler;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.Causes;
import dev.lockstep.topology.internal.ErrorCode;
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
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Opens the client's Pub/Sub connections, and moves each to the current primary of its slot's shard, or of any one shard if it has no slot.
 * Thread-safe.
 *
 * <p>Only these connections use Lettuce's automatic reconnect, since repeating a subscription is harmless.
 */
public final class PubSubConnections {

    private static final Logger log = LoggerFactory.getLogger(PubSubConnections.class);

    private static final int ANY_SLOT = -1;

    /** Counts timer ticks instead of seconds, so that a JVM pause is not mistaken for an unresponsive server. */
    private static final int MIN_UNANSWERED_TICKS = 2;

    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(20);
    /** A lost connection tries to reconnect at least this often, even if the topology has no server. */
    private static final long MAX_RECONNECT_WAIT_NANOS = TimeUnit.SECONDS.toNanos(10);

    /** Longer than the delay between two reconnects. All calls of the shard wait meanwhile. */
    private static final long MAX_RESUBSCRIBE_WAIT_NANOS = TimeUnit.SECONDS.toNanos(1);

    private static final int MAX_WRONG_SERVER_RETRIES = 20;
    private static final Backoff RETRY_BACKOFF = new Backoff(20, 500, TimeUnit.MILLISECONDS);

    private volatile Deployment deployment;
    private final ClientCore core;
    private final Scheduler scheduler;
    private final PubSubClient client;
    private final RoutingTable routes;

    /**
     * Keeps new connections on one shard. A listener that restarts on another node could get a message twice, since the cluster bus reaches
     * that node later.
     */
    private final AtomicInteger preferredShard;

    private final List<Entry> entries = new CopyOnWriteArrayList<>();

    /** One connection, and the shard that it follows. */
    private static final class Entry {

        final int slot;
        /** Lettuce reads the URI at each reconnect, so changing its host moves the connection. */
        final RedisURI uri;

        final FollowingPubSub<?, ?> connection;
        /** Forces reconnects until the connection reaches the same server process as the shard's command connection. */
        final PubSubServerCheck serverCheck;

        volatile ShardRoute shard;
        /** Collects the other shards' keyspace notifications. Null outside a cluster, and if the connection has a slot. */
        volatile @Nullable KeyspaceNotifications<?, ?> notifications;

        private int unansweredTicks;

        Entry(int slot, RedisURI uri, FollowingPubSub<?, ?> connection, ShardRoute shard) {
            this.slot = slot;
            this.uri = uri;
            this.connection = connection;
            this.shard = shard;
            this.serverCheck =
                    new PubSubServerCheck(() -> this.shard, () -> endpoint(this).disconnect());
        }

        /**
         * Sends a PING after a silent tick. Reconnects if the silence lasts although the server answers the topology's probes. That loses
         * the messages which TCP might still deliver, so it takes the whole keepalive timeout.
         */
        synchronized void onSilence(int silentTicks) {
            if (silentTicks == 1) {
                var _ = connection.ping();
            }
            unansweredTicks = silentTicks > 1 && shard.context.isReachable(address()) ? unansweredTicks + 1 : 0;
            if (unansweredTicks >= MIN_UNANSWERED_TICKS
                    && TimeUnit.SECONDS.toNanos(silentTicks) >= shard.context.keepAliveTimeoutNanos()) {
                log.warn(
                        "The Pub/Sub connection to {} is not responding, so messages may be lost. Reconnecting",
                        address());
                endpoint(this).disconnect();
            }
        }

        NodeAddress address() {
            return new NodeAddress(uri.getHost(), uri.getPort());
        }
    }

    public PubSubConnections(Deployment deployment, ClientResources resources, ClientCore core) {
        this.deployment = deployment;
        this.core = core;
        this.scheduler = core.environment.scheduler();
        this.routes = core.routes;
        // differs between processes, which spreads them over the shards
        this.preferredShard = new AtomicInteger(Long.hashCode(scheduler.nowNanos()));

        this.client = new PubSubClient(resources, options(deployment));
        client.applyTimeouts(deployment);
        client.dialAfter(this::whenReadyToReconnect);
        routes.onNewPrimary = this::followPrimary;
        routes.whenResubscribed = this::whenResubscribed;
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

    /** Applies the connection settings detected for the endpoint. */
    public void reconfigure(Deployment detected) {
        deployment = detected;
        client.setOptions(options(detected));
    }

    /** Delays a reconnect while the shard has no primary, so that only the topology watcher tries to connect. */
    @SuppressWarnings("ReferenceEquality") // each connection has its own URI
    private CompletableFuture<?> whenReadyToReconnect(RedisURI uri) {
        for (Entry entry : entries) {
            if (entry.uri == uri) {
                return whenTrue(
                        () -> entry.shard.primary.serverId() != null || isClosed(entry), MAX_RECONNECT_WAIT_NANOS);
            }
        }
        return CompletableFuture.completedFuture(null);
    }

    /** A verified connection has also sent its subscriptions, since they directly follow the INFO that identifies its server. */
    private CompletableFuture<?> whenResubscribed(ShardRoute shard) {
        return whenTrue(
                () -> entries.stream()
                        .filter(entry -> entry.shard.equals(shard) && !isClosed(entry))
                        .allMatch(entry -> entry.connection.isOpen() && entry.serverCheck.isVerified()),
                MAX_RESUBSCRIBE_WAIT_NANOS);
    }

    /** A future that is done when the condition holds, or the time is up. */
    private CompletableFuture<?> whenTrue(BooleanSupplier condition, long timeoutNanos) {
        CompletableFuture<@Nullable Void> done = new CompletableFuture<>();
        poll(condition, scheduler.nowNanos() + timeoutNanos, done);
        return done;
    }

    private void poll(BooleanSupplier condition, long deadlineNanos, CompletableFuture<@Nullable Void> done) {
        if (condition.getAsBoolean() || scheduler.nowNanos() - deadlineNanos >= 0) {
            done.complete(null);
        } else {
            scheduler.schedule(POLL_NANOS, () -> poll(condition, deadlineNanos, done));
        }
    }

    /** Identifies the server behind a new socket by INFO, unless the endpoint is a proxy that supports no handshake. */
    private CompletableFuture<ReachedServer> identifyServer(FollowingPubSub<?, ?> connection, RedisURI uri) {
        NodeAddress address = new NodeAddress(uri.getHost(), uri.getPort());
        if (!deployment.supportsHandshake()) {
            return CompletableFuture.completedFuture(ReachedServer.of(address, null, null));
        }
        return ErrorReplies.nullIfUnavailable(connection.info("server"))
                .thenCombine(
                        ErrorReplies.nullIfUnavailable(connection.info("replication")),
                        (server, replication) -> ReachedServer.of(address, server, replication)
                                .asSeenIn(core.environment.topology().current()));
    }

    /**
     * Connects to the current primary, so that no reconnect loses the first messages. If that takes too long, the connection is moved
     * later.
     */
    private <K, V> FollowingPubSub<K, V> connect(RedisCodec<K, V> codec, int slot, RedisURI uri, ShardRoute shard) {
        long timeoutNanos = deployment.connectTimeout().toNanos();
        for (int retries = 0; ; retries++) {
            FollowingPubSub<K, V> connection = client.connect(codec, uri);
            CompletableFuture<ReachedServer> reachedServer = identifyServer(connection, uri);
            scheduler.await(reachedServer, timeoutNanos);
            // Behind a load balancer, this connection may reach another server than the command connection has.
            // verifyServer() then returns null.
            boolean wrongServer = reachedServer.isDone()
                    && !reachedServer.isCompletedExceptionally()
                    && shard.primary.serverId() != null
                    && shard.primary.verifyServer(reachedServer.join()) == null;
            if (!wrongServer || retries == MAX_WRONG_SERVER_RETRIES) {
                installClusterHooks(register(slot, uri, connection, shard, reachedServer), connection, codec);
                return connection;
            }
            // Closes after a delay, or a least-connections load balancer would pick the same wrong server again.
            scheduler.schedule(PollBudget.MISMATCH_LINGER_NANOS, () -> {
                var _ = connection.closeAsync();
            });
        }
    }

    /** Opens a connection for all channels except shard channels. */
    public <K, V> StatefulRedisPubSubConnection<K, V> open(RedisCodec<K, V> codec) {
        return open(codec, ANY_SLOT);
    }

    /** Opens a connection for the shard channels of one slot. Waits for a primary as a call does, except on an event loop. */
    public <K, V> StatefulRedisPubSubConnection<K, V> open(RedisCodec<K, V> codec, int slot) {
        long timeoutNanos = core.policy.timeoutNanos();
        long deadlineNanos = scheduler.nowNanos() + timeoutNanos;
        // This future completes only if the thread is rejected because of maxWaitingThreads.
        CompletableFuture<?> rejection = core.registerWaitingThread(Math.max(0, slot), null, core.policy);
        try {
            RedisException lastFailure = null;
            for (int attempts = 0; !routes.isClosed(); attempts++) {
                ShardRoute shard = slot == ANY_SLOT ? routes.anyShard(preferredShard.get()) : routes.owner(slot);
                NodeAddress address = shard == null ? null : awaitAddress(shard, deadlineNanos);
                if (shard != null && address != null) {
                    try {
                        return connect(codec, slot, deployment.dataNode(address), shard);
                    } catch (RedisException e) {
                        lastFailure = e;
                        shard.context.requestProbe(address, "cannot open a Pub/Sub connection");
                    }
                }
                preferredShard.incrementAndGet();
                long leftNanos = deadlineNanos - scheduler.nowNanos();
                if (leftNanos <= 0 || rejection.isDone() || !mayWait() || isLoginRefused(lastFailure)) {
                    throw notOpened(shard, lastFailure);
                }
                scheduler.await(rejection, Math.min(leftNanos, RETRY_BACKOFF.delayNanos(attempts)));
            }
            throw new NoPrimaryException("Cannot open a Pub/Sub connection: this Lockstep instance is closed");
        } finally {
            rejection.cancel(false);
        }
    }

    /** Gives the shard's command connection a moment to reach a primary, since that decides which server is the right one. */
    private @Nullable NodeAddress awaitAddress(ShardRoute shard, long deadlineNanos) {
        long waitNanos = Math.min(deployment.connectTimeout().toNanos(), deadlineNanos - scheduler.nowNanos());
        scheduler.await(whenTrue(() -> shard.primary.serverId() != null, waitNanos), waitNanos);
        return shard.primary.target();
    }

    private static boolean mayWait() {
        Thread caller = Thread.currentThread();
        return !caller.isInterrupted() && !Call.isEventLoop(caller);
    }

    private static boolean isLoginRefused(@Nullable RedisException failure) {
        return ErrorCode.of(ErrorReplies.of(failure)).isAccessDenied();
    }

    private static NoPrimaryException notOpened(@Nullable ShardRoute shard, @Nullable RedisException failure) {
        String message = "Cannot open a Pub/Sub connection: ";
        if (failure == null) {
            return new NoPrimaryException(message + (shard == null ? "there is no primary" : shard.waitReason()));
        }
        String outer = Causes.message(failure);
        String root = Causes.rootMessage(failure);
        return new NoPrimaryException(message + (outer.contains(root) ? outer : outer + " (" + root + ")"), failure);
    }

    /** Handles migrated shard channels, and keyspace notifications from other shards. */
    private <K, V> void installClusterHooks(Entry entry, FollowingPubSub<K, V> connection, RedisCodec<K, V> codec) {
        connection.onLossOfShardChannels(
                () -> entry.shard.requestPrimaryProbe("the server ended a shard channel subscription"));
        if (entry.slot == ANY_SLOT && routes.isCluster()) {
            KeyspaceNotifications<K, V> notifications =
                    new KeyspaceNotifications<>(connection, other -> open(codec, other));
            entry.notifications = notifications;
            connection.onKeyEvents(() -> {
                CompletableFuture<Void> synced = notifications.syncSubscriptions(routes.shards(), entry.shard);
                if (!(Thread.currentThread() instanceof FastThreadLocalThread)) { // an event loop must not wait
                    synced.orTimeout(deployment.timeout().toMillis(), TimeUnit.MILLISECONDS)
                            .exceptionally(_ -> null) // the next tick tries again
                            .join();
                }
            });
        }
    }

    private <K, V> CompletableFuture<FollowingPubSub<K, V>> open(RedisCodec<K, V> codec, ShardRoute shard) {
        NodeAddress address = shard.primary.target();
        if (address == null) {
            return CompletableFuture.failedFuture(new NoPrimaryException("shard " + shard.name() + " has no primary"));
        }
        RedisURI uri = deployment.dataNode(address);
        return client.connectAsync(codec, uri).thenApply(connection -> {
            register(ANY_SLOT, uri, connection, shard, identifyServer(connection, uri));
            return connection;
        });
    }

    private Entry register(
            int slot,
            RedisURI uri,
            FollowingPubSub<?, ?> connection,
            ShardRoute shard,
            CompletableFuture<ReachedServer> reachedServer) {
        entries.removeIf(entry -> !entry.connection.isOpen() && isClosed(entry));
        Entry entry = new Entry(slot, uri, connection, shard);
        entries.add(entry);
        reachedServer.thenAccept(entry.serverCheck::onServerIdentified);
        connection.onReconnect(() -> {
            entry.serverCheck.onConnected();
            identifyServer(connection, uri).thenAccept(entry.serverCheck::onServerIdentified);
        });
        followPrimary(entry); // the primary may have changed during the connect
        return entry;
    }

    /** Moves each connection to its current primary, after the topology or a primary connection has changed. */
    public void followPrimary() {
        entries.forEach(this::followPrimary);
    }

    private void followPrimary(Entry entry) {
        List<ShardRoute> shards = routes.shards();
        ShardRoute owner = entry.slot == ANY_SLOT ? entry.shard : routes.topologyOwner(entry.slot);
        if (owner == null) {
            return; // the slot has no owner now
        }
        ShardRoute shard = shards.contains(owner) ? owner : shards.getFirst();
        NodeAddress address = shard.primary.target();
        entry.shard = shard;
        if (address != null && !isAt(entry.uri, address)) {
            // Lettuce reconnects to the new address, and subscribes again.
            entry.uri.setHost(address.host());
            entry.uri.setPort(address.port());
            entry.serverCheck.onPrimaryAddressChanged(address);
        } else if (!isClosed(entry)) {
            entry.serverCheck.verify();
        }
    }

    /**
     * Reconnects the connections that have gone silent. A connection that only listens does not notice that a firewall or a load
     * balancer has dropped it. One thread must call this method once a second.
     */
    public void tick() {
        for (Entry entry : entries) {
            try {
                KeyspaceNotifications<?, ?> notifications = entry.notifications;
                if (notifications != null) {
                    notifications.syncSubscriptions(routes.shards(), entry.shard);
                }
                entry.connection.checkSilence(entry::onSilence);
            } catch (RuntimeException e) { // the connection may be closing; the others still need their check
                log.debug("Health check of a Pub/Sub connection failed", e);
            }
        }
    }

    public boolean isEmpty() {
        return entries.stream().allMatch(PubSubConnections::isClosed);
    }

    private static boolean isAt(RedisURI uri, NodeAddress node) {
        return uri.getHost().equals(node.host()) && uri.getPort() == node.port();
    }

    private static boolean isClosed(Entry entry) {
        return ((RedisChannelHandler<?, ?>) entry.connection).isClosed();
    }

    private static DefaultEndpoint endpoint(Entry entry) {
        return (DefaultEndpoint) ((RedisChannelHandler<?, ?>) entry.connection).getChannelWriter();
    }

    public void close() {
        client.close();
    }
}
