package dev.lockstep.spring;

import dev.lockstep.client.Lockstep;
import dev.lockstep.client.NoPrimaryException;
import dev.lockstep.client.Session;
import dev.lockstep.client.View;
import dev.lockstep.spring.internal.KeyCommandListener;
import dev.lockstep.spring.internal.WriterProbe;
import dev.lockstep.spring.internal.connection.CacheWrite;
import dev.lockstep.spring.internal.connection.CallbackThreads;
import dev.lockstep.spring.internal.connection.ConnectionSelector;
import dev.lockstep.spring.internal.connection.ExceptionTranslation;
import dev.lockstep.spring.internal.connection.InitialConnection;
import dev.lockstep.spring.internal.connection.KeyEventSetting;
import dev.lockstep.spring.internal.connection.LazyClusterFactory;
import dev.lockstep.spring.internal.connection.LockstepConnection;
import dev.lockstep.spring.internal.connection.PrimaryAwaiter;
import dev.lockstep.spring.internal.connection.ReactiveCrossSlotFallback;
import dev.lockstep.spring.internal.connection.StreamCallbacks;
import dev.lockstep.spring.internal.connection.TransactionLimit;
import dev.lockstep.spring.internal.connection.ViewConnections;
import dev.lockstep.spring.internal.session.FactoryInternals;
import dev.lockstep.spring.internal.session.ReactiveCalls;
import dev.lockstep.spring.internal.session.RequestSession;
import dev.lockstep.spring.internal.session.TokenPartMatcher;
import dev.lockstep.topology.Deployment;
import io.lettuce.core.AbstractRedisClient;
import io.lettuce.core.api.StatefulConnection;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.codec.ByteArrayCodec;
import io.lettuce.core.codec.RedisCodec;
import io.lettuce.core.pubsub.StatefulRedisPubSubConnection;
import io.netty.util.concurrent.FastThreadLocalThread;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.springframework.dao.DataAccessException;
import org.springframework.dao.InvalidDataAccessApiUsageException;
import org.springframework.data.redis.connection.RedisClusterConnection;
import org.springframework.data.redis.connection.RedisConnection;
import org.springframework.data.redis.connection.RedisSentinelConnection;
import org.springframework.data.redis.connection.lettuce.LettuceConnection;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionProvider;
import reactor.core.scheduler.Schedulers;

/**
 * A {@code LettuceConnectionFactory} that sends commands through a {@code Lockstep} client, so that calls wait for a failover instead of
 * failing. It serves all of Spring Data Redis, blocking or reactive: templates, repositories, caches and listeners.
 *
 * <p>The starter replaces each {@code LettuceConnectionFactory} bean with an instance of this class. The original factory still serves
 * commands to single nodes ({@link #getClusterConnection()}, {@link #getSentinelConnection()}). It connects on first use, and does not wait
 * for failovers.
 */
public class LockstepConnectionFactory extends FactorySettings {

    /** Half of the time that Kubernetes gives a pod to stop. */
    private static final Duration MAX_STOP_WAIT = Duration.ofSeconds(15);

    private static final Duration NO_TIMEOUT = Duration.ofDays(3650);

    private static final ThreadLocal<@Nullable Duration> TIMEOUT_OVERRIDE = new ThreadLocal<>();

    private final Lockstep lockstep;
    private final Deployment deployment;
    private final LettuceConnectionFactory original;
    /** Creates views: client handles with the read routing and write durability that the properties configure. */
    private final ViewFactory views;

    /** The connections for calls that belong to no HTTP request's read-your-writes session. */
    private final ViewConnections sharedConnections;

    private final PrimaryAwaiter primaryAwaiter;
    private final KeyEventSetting keyEventSetting;
    private final InitialConnection initialConnection;
    /** A plain Spring Data cluster factory, used if an address that was configured as standalone turns out to be a cluster. */
    private final LazyClusterFactory detectedClusterFactory;

    private final Provider byteArrayProvider;
    private final TransactionLimit transactionLimit;
    /** How long a write is repeated while the primary has too few replicas. */
    private final Duration noReplicasWait;
    /** Recognizes this deployment's replication positions in a request's read-your-writes token. */
    private final TokenPartMatcher tokenMatcher;

    private final StreamCallbacks streamCallbacks = new StreamCallbacks();
    private final FactoryInternals internals = new Internals();
    private final AtomicReference<CompletableFuture<?>> backgroundWork =
            new AtomicReference<>(CompletableFuture.completedFuture(null));

    private volatile @Nullable StatefulRedisConnection<ByteBuffer, ByteBuffer> sharedReactiveConnection;
    private volatile @Nullable StatefulRedisConnection<ByteBuffer, ByteBuffer> invalidatingReactiveConnection;
    private volatile @Nullable KeyCommandListener keyCommandListener;

    /**
     * Creates the replacement for a factory.
     *
     * @param keyEventSetting keeps {@code notify-keyspace-events} set across failovers; already registered as a listener of
     *     {@code lockstep}
     * @param original the factory that this one replaces, with all its settings; not started yet
     */
    LockstepConnectionFactory(
            Lockstep lockstep,
            Deployment deployment,
            ViewFactory views,
            KeyEventSetting keyEventSetting,
            LettuceConnectionFactory original,
            Duration noReplicasWait) {
        super(original);
        this.noReplicasWait = noReplicasWait;
        this.lockstep = lockstep;
        this.deployment = deployment;
        this.original = original;
        this.views = views;
        this.transactionLimit = TransactionLimit.of(original.getClientConfiguration());
        this.sharedConnections = new ViewConnections(views.shared(lockstep), this::hasReplicas);
        this.primaryAwaiter = new PrimaryAwaiter(lockstep);
        this.keyEventSetting = keyEventSetting;
        keyEventSetting.setClient(lockstep);
        this.initialConnection = new InitialConnection(lockstep);
        this.detectedClusterFactory = new LazyClusterFactory(deployment, original);
        this.byteArrayProvider = new Provider(ByteArrayCodec.INSTANCE);
        this.tokenMatcher = new TokenPartMatcher(this);
    }

    /** Spring's timeout, for which zero means no limit. */
    static Duration commandTimeout(LettuceConnectionFactory original) {
        Duration timeout = original.getClientConfiguration().getCommandTimeout();
        return timeout.isZero() || timeout.isNegative() || timeout.compareTo(NO_TIMEOUT) > 0 ? NO_TIMEOUT : timeout;
    }

    private boolean hasReplicas() {
        return lockstep.topology().shards().stream()
                .anyMatch(shard -> !shard.replicas().isEmpty());
    }

    /** The client behind all connections of this factory. Use it directly to choose another read routing, session or write durability. */
    public Lockstep lockstep() {
        return lockstep;
    }

    /** Whether the properties allow replicas to answer the reads of this factory. */
    public boolean readsFromReplicas() {
        return views.readFromReplicas();
    }

    /** @hidden For the starter's internal use. */
    @SuppressWarnings("InvalidBlockTag")
    public FactoryInternals internals() {
        return internals;
    }

    @Override
    public int getDatabase() {
        return deployment.mode() == Deployment.Mode.CLUSTER ? deployment.database() : super.getDatabase();
    }

    /** Spring's own factory for the nodes of a cluster. */
    private LettuceConnectionFactory clusterFactory() {
        if (deployment.database() != 0 && lockstep.isCluster()) {
            throw new InvalidDataAccessApiUsageException(
                    "Cross-slot commands and commands to individual cluster nodes are not supported on database "
                            + deployment.database()
                            + ". Put the keys of the command into one slot with a hash tag, or use database 0");
        }
        return deployment.mode() == Deployment.Mode.STANDALONE && lockstep.isCluster()
                ? detectedClusterFactory.get()
                : plain();
    }

    /**
     * The read-your-writes session of this thread's HTTP request; null if there is no request, or if {@code lockstep.session.propagation}
     * is not set.
     */
    public @Nullable Session session() {
        RequestSession request = RequestSession.current();
        return request == null ? null : request.session(this);
    }

    /**
     * Runs an action, and limits each Lockstep call that it makes on this thread to {@code time}, even during a failover. Use it for work
     * that can continue without Redis.
     */
    public static <T extends @Nullable Object> T within(Duration time, Supplier<T> action) {
        Duration previous = TIMEOUT_OVERRIDE.get();
        TIMEOUT_OVERRIDE.set(time);
        try {
            return action.get();
        } finally {
            TIMEOUT_OVERRIDE.set(previous);
        }
    }

    /** @hidden For the starter's internal use. The listener observes the key commands of blocking connections. */
    @SuppressWarnings("InvalidBlockTag")
    public void setKeyCommandListener(KeyCommandListener listener) {
        keyCommandListener = listener;
    }

    /** The connections of this thread's HTTP request, or else the shared ones, with any timeout set by {@link #within}. */
    private ViewConnections connections() {
        ViewConnections base = connections(RequestSession.current());
        Duration time = TIMEOUT_OVERRIDE.get();
        return time == null ? base : base.withTimeout(time);
    }

    private ViewConnections connections(@Nullable RequestSession request) {
        return request == null ? sharedConnections : request.connections(this);
    }

    /** Creates no client: Lockstep has the connections. */
    @Override
    @SuppressWarnings("NullAway")
    protected AbstractRedisClient createClient() {
        return null;
    }

    @Override
    protected LettuceConnectionProvider doCreateConnectionProvider(AbstractRedisClient client, RedisCodec<?, ?> codec) {
        return new Provider(codec);
    }

    /** As Spring's own, but without {@link #isClusterAware()}, which is too slow for each call. */
    @Override
    public RedisConnection getConnection() {
        // Non-null only while this thread runs a custom cache writer against a stub, to see which keys it uses.
        RedisConnection stub = WriterProbe.stubConnection(this);
        if (stub != null) {
            return stub;
        }
        if (!isRunning()) {
            super.getConnection(); // throws, and names the state
        }
        awaitInitialConnection();
        LettuceConnection connection = doCreateLettuceConnection(null, byteArrayProvider, getTimeout(), getDatabase());
        connection.setConvertPipelineAndTxResults(getConvertPipelineAndTxResults());
        return connection;
    }

    /** As with Lettuce, connecting does not use up the timeout of the first call, which may be short. */
    private void awaitInitialConnection() {
        if (TIMEOUT_OVERRIDE.get() == null && !isEventLoop()) {
            initialConnection.await();
        }
    }

    private static boolean isEventLoop() {
        return Thread.currentThread() instanceof FastThreadLocalThread || Schedulers.isInNonBlockingThread();
    }

    @Override
    protected LettuceConnection doCreateLettuceConnection(
            @Nullable StatefulRedisConnection<byte[], byte[]> shared,
            LettuceConnectionProvider provider,
            long timeoutMillis,
            int database) {
        return new LockstepConnection(
                new ConnectionSelector(
                        connections(),
                        original.getShareNativeConnection(),
                        transactionLimit,
                        lockstep::isCluster,
                        // A caller with its own timeout, such as a cache fill, prefers a quick failure.
                        TIMEOUT_OVERRIDE.get() == null ? noReplicasWait : Duration.ZERO),
                provider,
                database,
                primaryAwaiter,
                keyEventSetting,
                lockstep::isCluster,
                internals.mayBeCluster() ? this::getClusterConnection : null,
                keyCommandListener);
    }

    @Override
    protected StatefulRedisConnection<byte[], byte[]> getSharedConnection() {
        return connections().shared(ByteArrayCodec.INSTANCE);
    }

    @Override
    protected StatefulConnection<ByteBuffer, ByteBuffer> getSharedReactiveConnection() {
        awaitInitialConnection();
        StatefulRedisConnection<ByteBuffer, ByteBuffer> connection = sharedReactiveConnection;
        if (connection == null) {
            throw new IllegalStateException("LockstepConnectionFactory has not been started; call start() first");
        }
        return CacheWrite.route(connection, Objects.requireNonNull(invalidatingReactiveConnection), sharedConnections);
    }

    /**
     * Creates a connection proxy that runs each reactive command on the connection of its subscriber's HTTP request (null outside a
     * request).
     */
    private StatefulRedisConnection<ByteBuffer, ByteBuffer> newReactiveConnection(
            Function<@Nullable RequestSession, StatefulRedisConnection<ByteBuffer, ByteBuffer>> connections,
            boolean blocking) {
        ReactiveCrossSlotFallback crossSlotFallback =
                new ReactiveCrossSlotFallback(() -> clusterFactory().getReactiveClusterConnection());
        return new ReactiveCalls(
                        connections,
                        crossSlotFallback,
                        new CallbackThreads(),
                        streamCallbacks,
                        lockstep::topology,
                        blocking)
                .connection();
    }

    /** Returns the original factory's Lettuce client, for libraries that need it. Connections opened with it bypass Lockstep. */
    @Override
    public @Nullable AbstractRedisClient getNativeClient() {
        return plain().getNativeClient();
    }

    @Override
    public RedisClusterConnection getClusterConnection() {
        initialConnection.await();
        return clusterFactory().getClusterConnection();
    }

    @Override
    public RedisSentinelConnection getSentinelConnection() {
        return plain().getSentinelConnection();
    }

    /**
     * The original factory, with its own connections outside Lockstep: for commands to single nodes, such as
     * {@code plain().getReactiveClusterConnection()}. Starts on first use.
     */
    public LettuceConnectionFactory plain() {
        synchronized (original) {
            if (!original.isRunning()) {
                original.afterPropertiesSet();
                original.start();
            }
        }
        return original;
    }

    @Override
    public @Nullable DataAccessException translateExceptionIfPossible(RuntimeException failure) {
        DataAccessException translated = ExceptionTranslation.translate(failure);
        return translated != null ? translated : super.translateExceptionIfPossible(failure);
    }

    @Override
    public void stop() {
        CompletableFuture.allOf(backgroundWork.getAndSet(CompletableFuture.completedFuture(null)))
                .orTimeout(Math.min(deployment.timeout().toNanos(), MAX_STOP_WAIT.toNanos()), TimeUnit.NANOSECONDS)
                .exceptionally(failure -> null) // the work reports its own failure
                .join();
        super.stop();
    }

    @Override
    public void destroy() {
        super.destroy();
        primaryAwaiter.close();
        detectedClusterFactory.close();
        lockstep.close();
    }

    private final class Internals implements FactoryInternals {

        @Override
        public Deployment deployment() {
            return deployment;
        }

        @Override
        public Duration configuredTimeout() {
            return deployment.isTimeoutSet() ? deployment.timeout() : commandTimeout(original);
        }

        @Override
        public View<String, String> primary() {
            Duration time = TIMEOUT_OVERRIDE.get();
            return time == null ? lockstep.primary() : lockstep.primary().within(time);
        }

        @Override
        public InitialConnection initialConnection() {
            return initialConnection;
        }

        @Override
        public TokenPartMatcher tokenMatcher() {
            return tokenMatcher;
        }

        @Override
        public boolean mayBeCluster() {
            boolean undetermined =
                    deployment.mode() == Deployment.Mode.STANDALONE && !initialConnection.isEstablished();
            return undetermined || lockstep.isCluster();
        }

        @Override
        public ViewConnections connections(Session session, boolean replicasAllowed) {
            return new ViewConnections(
                    replicasAllowed ? views.forSession(session) : views.onPrimary(session),
                    LockstepConnectionFactory.this::hasReplicas);
        }

        @Override
        public void delayStopUntil(CompletableFuture<?> work) {
            backgroundWork.accumulateAndGet(work, CompletableFuture::allOf);
        }
    }

    /** Provides the connections that Spring Data opens itself: for pub/sub, and for reactive blocking commands. */
    private final class Provider implements LettuceConnectionProvider {

        private final RedisCodec<?, ?> codec;
        private final StatefulRedisConnection<?, ?> blockingConnection;

        @SuppressWarnings({"unchecked", "ReferenceEquality"})
        Provider(RedisCodec<?, ?> codec) {
            this.codec = codec;
            // The superclass creates one provider for byte arrays and one for ByteBuffers, which the reactive API
            // uses.
            if (codec == ByteArrayCodec.INSTANCE) {
                blockingConnection = sharedConnections.shared(codec);
            } else {
                RedisCodec<ByteBuffer, ByteBuffer> buffers = (RedisCodec<ByteBuffer, ByteBuffer>) codec;
                blockingConnection =
                        newReactiveConnection(request -> connections(request).shared(buffers), true);
                invalidatingReactiveConnection = newReactiveConnection(
                        request -> connections(request).invalidating().shared(buffers), false);
                sharedReactiveConnection =
                        newReactiveConnection(request -> connections(request).shared(buffers), false);
            }
        }

        @Override
        public <T extends StatefulConnection<?, ?>> T getConnection(Class<T> type) {
            return type.cast(open(type));
        }

        @Override
        public <T extends StatefulConnection<?, ?>> CompletionStage<T> getConnectionAsync(Class<T> type) {
            if (!type.equals(StatefulRedisPubSubConnection.class)) {
                return openOrWait(type);
            }
            if (isEventLoop()) {
                // Connecting blocks, and may need this very thread.
                return CompletableFuture.completedFuture(type)
                        .thenComposeAsync(this::openOrWait, Schedulers.boundedElastic()::schedule);
            }
            // Unless Redis is down, subscribe before startup continues.
            return primaryAwaiter.awaitUnlessDown()
                    ? openOrWait(type)
                    : primaryAwaiter.whenAvailable().thenCompose(ignored -> openOrWait(type));
        }

        private <T extends StatefulConnection<?, ?>> CompletionStage<T> openOrWait(Class<T> type) {
            try {
                return CompletableFuture.completedFuture(getConnection(type));
            } catch (NoPrimaryException notYetFound) {
                return primaryAwaiter.whenAvailable().thenCompose(ignored -> openOrWait(type));
            } catch (RuntimeException e) {
                return CompletableFuture.failedFuture(e);
            }
        }

        private StatefulConnection<?, ?> open(Class<?> type) {
            if (type == StatefulRedisPubSubConnection.class) {
                if (lockstep.topology().version() == 0) { // no topology yet: pubSub() would block startup
                    throw new NoPrimaryException(
                            "Cannot open a Pub/Sub connection: no Redis primary has been" + " discovered yet");
                }
                StatefulRedisPubSubConnection<?, ?> pubSub = lockstep.pubSub(codec);
                return codec instanceof ByteArrayCodec ? pubSub : CallbackThreads.wrapPubSub(pubSub);
            }
            if (type.isAssignableFrom(StatefulRedisConnection.class)) {
                return blockingConnection;
            }
            throw new UnsupportedOperationException("Lockstep does not support " + type.getSimpleName()
                    + "; to address single nodes, use getClusterConnection() or getSentinelConnection()");
        }

        @Override
        @SuppressWarnings("ReferenceEquality")
        public CompletableFuture<Void> releaseAsync(StatefulConnection<?, ?> connection) {
            return connection == blockingConnection // all share it
                    ? CompletableFuture.completedFuture(null)
                    : connection.closeAsync();
        }
    }
}
