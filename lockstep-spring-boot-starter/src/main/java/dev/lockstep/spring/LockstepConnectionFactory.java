package dev.lockstep.spring;

import dev.lockstep.client.Lockstep;
import dev.lockstep.client.NoPrimaryException;
import dev.lockstep.client.Session;
import dev.lockstep.spring.internal.KeyCommandListener;
import dev.lockstep.spring.internal.WriterProbe;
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
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.springframework.dao.DataAccessException;
import org.springframework.data.redis.connection.RedisClusterConnection;
import org.springframework.data.redis.connection.RedisConnection;
import org.springframework.data.redis.connection.RedisSentinelConnection;
import org.springframework.data.redis.connection.lettuce.LettuceConnection;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionProvider;
import reactor.core.scheduler.Schedulers;

/**
 * All of Spring Data Redis over a {@link Lockstep}: templates, repositories, caches, listeners, reactive or not.
 *
 * <p>The starter puts one in the place of each {@link LettuceConnectionFactory} among the application's beans. The original
 * factory serves commands to single nodes ({@link #getClusterConnection()}, {@link #getSentinelConnection()}): it connects
 * on first use, and does not wait for failovers.
 */
public class LockstepConnectionFactory extends FactorySettings {

    private static final Duration BACKSTOP = Duration.ofSeconds(2);
    private static final ThreadLocal<@Nullable Duration> HURRY = new ThreadLocal<>();

    private final Lockstep lockstep;
    private final Deployment deployment;
    private final LettuceConnectionFactory plain;
    private final Views views;
    private final Duration patience;
    private final Connections shared;
    private final PrimaryArrival arrival;
    private final KeyEventSetting events;
    private final FirstContact contact;
    private final ClusterFactory foundCluster;
    private final Provider ofBytes;
    private final TransactionLimit transactionLimit;
    private final SessionServers sessionServers;
    private volatile @Nullable StatefulRedisConnection<ByteBuffer, ByteBuffer> reactive;
    private volatile @Nullable KeyCommandListener keyCommandListener;

    /**
     * @param events a listener of {@code lockstep}
     * @param plain the factory that this one replaces, with all its settings; not started yet
     */
    LockstepConnectionFactory(
            Lockstep lockstep,
            Deployment deployment,
            Views views,
            KeyEventSetting events,
            LettuceConnectionFactory plain) {
        super(plain);
        this.lockstep = lockstep;
        this.deployment = deployment;
        this.plain = plain;
        this.views = views;
        this.transactionLimit = TransactionLimit.of(plain.getClientConfiguration());
        this.patience = patience(deployment, plain);
        this.shared = new Connections(views.shared(lockstep), patience);
        this.arrival = new PrimaryArrival(lockstep.primary());
        this.events = events;
        events.of(lockstep);
        this.contact = new FirstContact(lockstep);
        this.foundCluster = new ClusterFactory(deployment, plain);
        this.ofBytes = new Provider(ByteArrayCodec.INSTANCE);
        this.sessionServers = new SessionServers(this);
    }

    /** A call that waits in the server may take as long as with Lettuce. */
    private static Duration patience(Deployment deployment, LettuceConnectionFactory plain) {
        Duration command = plain.getClientConfiguration().getCommandTimeout();
        return command.compareTo(deployment.timeout()) > 0 ? command : deployment.timeout();
    }

    /** The client behind all connections of this factory, for views, sessions and durability of your own. */
    public Lockstep lockstep() {
        return lockstep;
    }

    /** Whether the properties allow replicas to answer the reads of this factory. */
    public boolean readsFromReplicas() {
        return views.readFromReplicas();
    }

    Deployment deployment() {
        return deployment;
    }

    SessionServers sessionServers() {
        return sessionServers;
    }

    FirstContact contact() {
        return contact;
    }

    /** Whether this is a cluster, or a single server's address that has not answered yet and may lead to one. */
    boolean mayBeCluster() {
        boolean open = deployment.mode() == Deployment.Mode.STANDALONE && !contact.isMade();
        return open || lockstep.isCluster();
    }

    /** Spring's own factory for the nodes of a cluster. */
    private LettuceConnectionFactory nodes() {
        return deployment.mode() == Deployment.Mode.STANDALONE && lockstep.isCluster() ? foundCluster.get() : plain();
    }

    /**
     * The session of this thread's request, with what it has seen here and in other processes; null if there is no request, or
     * if {@code lockstep.session.propagation} is not set.
     */
    public @Nullable Session session() {
        RequestSession request = RequestSession.current();
        return request == null ? null : request.session(this);
    }

    /**
     * Runs an action whose calls over Lockstep, on this thread, each end within {@code time}, even during a failover. For work
     * that can do without Redis.
     */
    public static <T extends @Nullable Object> T within(Duration time, Supplier<T> action) {
        Duration before = HURRY.get();
        HURRY.set(time);
        try {
            return action.get();
        } finally {
            HURRY.set(before);
        }
    }

    /** For the starter's own use. */
    public void setKeyCommandListener(KeyCommandListener listener) {
        keyCommandListener = listener;
    }

    /** For the request that this thread works for, if any. */
    private Connections connections() {
        Connections all = connections(RequestSession.current());
        Duration time = HURRY.get();
        return time == null ? all : all.within(time);
    }

    private Connections connections(@Nullable RequestSession request) {
        return request == null ? shared : request.connections(this);
    }

    /** For the calls of one session; {@code fresh} says whether replicas may answer. */
    Connections connections(Session session, boolean fresh) {
        return new Connections(fresh ? views.of(session) : views.onPrimary(session), patience);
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
        RedisConnection stub = WriterProbe.connection(this);
        if (stub != null) {
            return stub;
        }
        if (!isRunning()) {
            super.getConnection(); // throws, and names the state
        }
        LettuceConnection connection = doCreateLettuceConnection(
                null, ofBytes, shared.maxTimeout().plus(BACKSTOP).toMillis(), getDatabase());
        connection.setConvertPipelineAndTxResults(getConvertPipelineAndTxResults());
        return connection;
    }

    @Override
    protected LettuceConnection doCreateLettuceConnection(
            @Nullable StatefulRedisConnection<byte[], byte[]> shared,
            LettuceConnectionProvider provider,
            long timeout,
            int database) {
        return new LockstepConnection(
                new ConnectionSelector(
                        connections(), plain.getShareNativeConnection(), transactionLimit, lockstep::isCluster),
                provider,
                timeout,
                database,
                arrival,
                events,
                lockstep::isCluster,
                mayBeCluster() ? this::getClusterConnection : null,
                keyCommandListener);
    }

    @Override
    protected StatefulRedisConnection<byte[], byte[]> getSharedConnection() {
        return connections().shared(ByteArrayCodec.INSTANCE);
    }

    @Override
    protected StatefulConnection<ByteBuffer, ByteBuffer> getSharedReactiveConnection() {
        StatefulRedisConnection<ByteBuffer, ByteBuffer> made = reactive;
        if (made == null) {
            throw new IllegalStateException("This factory has not been started");
        }
        return made;
    }

    private StatefulRedisConnection<ByteBuffer, ByteBuffer> reactive(
            Function<@Nullable RequestSession, StatefulRedisConnection<ByteBuffer, ByteBuffer>> connections,
            boolean waits) {
        ReactiveAcrossSlots across = new ReactiveAcrossSlots(() -> nodes().getReactiveClusterConnection());
        return new ReactiveCalls(connections, across, waits).connection();
    }

    /** Lettuce's own client, for libraries that want one: what they open with it does not go over Lockstep. */
    @Override
    public @Nullable AbstractRedisClient getNativeClient() {
        return plain().getNativeClient();
    }

    @Override
    public RedisClusterConnection getClusterConnection() {
        contact.await();
        return nodes().getClusterConnection();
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
        synchronized (plain) {
            if (!plain.isRunning()) {
                plain.afterPropertiesSet();
                plain.start();
            }
        }
        return plain;
    }

    @Override
    public @Nullable DataAccessException translateExceptionIfPossible(RuntimeException failure) {
        DataAccessException known = ExceptionTranslation.translate(failure);
        return known != null ? known : super.translateExceptionIfPossible(failure);
    }

    @Override
    public void destroy() {
        super.destroy();
        arrival.close();
        foundCluster.close();
        lockstep.close();
    }

    /** Gives Spring Data what it opens by itself: connections for messages, and those of reactive calls that wait. */
    private final class Provider implements LettuceConnectionProvider {

        private final RedisCodec<?, ?> codec;
        private final StatefulRedisConnection<?, ?> waiting;

        @SuppressWarnings("unchecked")
        Provider(RedisCodec<?, ?> codec) {
            this.codec = codec;
            if (codec == ByteArrayCodec.INSTANCE) {
                waiting = shared.patient(codec);
            } else {
                RedisCodec<ByteBuffer, ByteBuffer> buffers = (RedisCodec<ByteBuffer, ByteBuffer>) codec;
                waiting = reactive(request -> connections(request).patient(buffers), true);
                reactive = reactive(request -> connections(request).shared(buffers), false);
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
            if (Thread.currentThread() instanceof FastThreadLocalThread || Schedulers.isInNonBlockingThread()) {
                // Connecting blocks, and may need this very thread.
                return CompletableFuture.completedFuture(type)
                        .thenComposeAsync(this::openOrWait, Schedulers.boundedElastic()::schedule);
            }
            arrival.isSoon(); // so that an application listens before it goes on, if its servers run
            return openOrWait(type);
        }

        private <T extends StatefulConnection<?, ?>> CompletionStage<T> openOrWait(Class<T> type) {
            try {
                return CompletableFuture.completedFuture(getConnection(type));
            } catch (NoPrimaryException notYetFound) {
                return arrival.whenThere().thenCompose(there -> openOrWait(type));
            } catch (RuntimeException e) {
                return CompletableFuture.failedFuture(e);
            }
        }

        private StatefulConnection<?, ?> open(Class<?> type) {
            if (type == StatefulRedisPubSubConnection.class) {
                if (lockstep.topology().version() == 0) { // pubSub() would wait, and hold up the application's start
                    throw new NoPrimaryException("No connection for messages was opened: there is no primary yet");
                }
                return lockstep.pubSub(codec);
            }
            if (type.isAssignableFrom(StatefulRedisConnection.class)) {
                return waiting;
            }
            throw new UnsupportedOperationException("Lockstep has no " + type.getSimpleName()
                    + "; getClusterConnection() and getSentinelConnection() are about single nodes");
        }

        @Override
        public CompletableFuture<Void> releaseAsync(StatefulConnection<?, ?> connection) {
            return connection == waiting // all share it
                    ? CompletableFuture.completedFuture(null)
                    : connection.closeAsync();
        }
    }
}
