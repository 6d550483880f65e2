package dev.lockstep.spring;

import dev.lockstep.client.Lockstep;
import dev.lockstep.client.Session;
import dev.lockstep.spring.internal.connection.CacheWrite;
import dev.lockstep.spring.internal.connection.ConnectionProvider;
import dev.lockstep.spring.internal.connection.ExceptionTranslation;
import dev.lockstep.spring.internal.connection.FactoryClient;
import dev.lockstep.spring.internal.connection.TimeoutOverride;
import dev.lockstep.spring.internal.connection.ViewConnections;
import dev.lockstep.spring.internal.connection.WriterProbe;
import dev.lockstep.spring.internal.session.ReactiveConnections;
import dev.lockstep.spring.internal.session.RequestSession;
import dev.lockstep.spring.internal.session.TokenPartMatcher;
import dev.lockstep.topology.Deployment;
import io.lettuce.core.AbstractRedisClient;
import io.lettuce.core.api.StatefulConnection;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.codec.ByteArrayCodec;
import io.lettuce.core.codec.RedisCodec;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.springframework.dao.DataAccessException;
import org.springframework.data.redis.connection.RedisClusterConnection;
import org.springframework.data.redis.connection.RedisConnection;
import org.springframework.data.redis.connection.RedisSentinelConnection;
import org.springframework.data.redis.connection.lettuce.LettuceConnection;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionProvider;

/**
 * A {@code LettuceConnectionFactory} that sends commands through a {@code Lockstep} client, so that calls wait for a failover instead of
 * failing. It serves all of Spring Data Redis, blocking or reactive: templates, repositories, caches and listeners.
 *
 * <p>The starter replaces each {@code LettuceConnectionFactory} bean with an instance of this class. The original factory still serves
 * commands to single nodes ({@link #getClusterConnection()}, {@link #getSentinelConnection()}). It connects on first use, and does not wait
 * for failovers.
 */
public class LockstepConnectionFactory extends FactorySettings {

    private final FactoryClient client;
    private final TokenPartMatcher tokenMatcher;
    private final ConnectionProvider byteArrayProvider;

    /** Null until the factory has started. */
    private volatile @Nullable ReactiveConnections reactiveConnections;

    /** @hidden The starter creates it. */
    @SuppressWarnings("InvalidBlockTag")
    public LockstepConnectionFactory(FactoryClient client) {
        super(client.original());
        this.client = client;
        tokenMatcher = new TokenPartMatcher(client);
        byteArrayProvider = new ConnectionProvider(
                client, ByteArrayCodec.INSTANCE, client.sharedConnections().shared(ByteArrayCodec.INSTANCE));
    }

    /** The client behind all connections of this factory. Use it directly to choose another read routing, session or write durability. */
    public Lockstep lockstep() {
        return client.lockstep();
    }

    /** Whether the properties allow replicas to answer the reads of this factory. */
    public boolean readsFromReplicas() {
        return client.readsFromReplicas();
    }

    /** @hidden For the starter's internal use. */
    @SuppressWarnings("InvalidBlockTag")
    public FactoryClient client() {
        return client;
    }

    /** @hidden For the starter's internal use. */
    @SuppressWarnings("InvalidBlockTag")
    public TokenPartMatcher tokenMatcher() {
        return tokenMatcher;
    }

    @Override
    public int getDatabase() {
        Deployment deployment = client.deployment();
        return deployment.mode() == Deployment.Mode.CLUSTER ? deployment.database() : super.getDatabase();
    }

    /**
     * The read-your-writes session of this thread's HTTP request; null if there is no request, or if {@code lockstep.session.propagation}
     * is not set.
     */
    public @Nullable Session session() {
        RequestSession request = RequestSession.current();
        return request == null ? null : request.session(tokenMatcher);
    }

    /**
     * Runs an action, and limits each Lockstep call that it makes on this thread to {@code time}, even during a failover. Use it for work
     * that can continue without Redis.
     */
    public static <T extends @Nullable Object> T within(Duration time, Supplier<T> action) {
        return TimeoutOverride.call(time, action);
    }

    /** The connections of this thread's HTTP request, or else the shared ones, with any timeout set by {@link #within}. */
    private ViewConnections currentConnections() {
        return connectionsOf(RequestSession.current()).withTimeoutOverride();
    }

    private ViewConnections connectionsOf(@Nullable RequestSession request) {
        return request == null ? client.sharedConnections() : request.connections(tokenMatcher);
    }

    /** Creates no client: Lockstep has the connections. */
    @Override
    @SuppressWarnings("NullAway")
    protected AbstractRedisClient createClient() {
        return null;
    }

    /** Spring asks for one provider for byte arrays, and for one for the ByteBuffers of the reactive API. */
    @Override
    @SuppressWarnings("unchecked")
    protected LettuceConnectionProvider doCreateConnectionProvider(AbstractRedisClient unused, RedisCodec<?, ?> codec) {
        if (codec instanceof ByteArrayCodec) {
            return byteArrayProvider;
        }
        ReactiveConnections reactive =
                ReactiveConnections.of(client, (RedisCodec<ByteBuffer, ByteBuffer>) codec, this::connectionsOf);
        reactiveConnections = reactive;
        return new ConnectionProvider(client, codec, reactive.blocking());
    }

    /** As Spring's own method, but without its call of {@link #isClusterAware()}, which here walks the stack and is too slow. */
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
        client.awaitInitialConnection();
        LettuceConnection connection = doCreateLettuceConnection(null, byteArrayProvider, getTimeout(), getDatabase());
        connection.setConvertPipelineAndTxResults(getConvertPipelineAndTxResults());
        return connection;
    }

    @Override
    protected LettuceConnection doCreateLettuceConnection(
            @Nullable StatefulRedisConnection<byte[], byte[]> shared,
            LettuceConnectionProvider provider,
            long timeoutMillis,
            int database) {
        return client.newConnection(currentConnections(), provider, database);
    }

    @Override
    protected StatefulRedisConnection<byte[], byte[]> getSharedConnection() {
        return currentConnections().shared(ByteArrayCodec.INSTANCE);
    }

    @Override
    protected StatefulConnection<ByteBuffer, ByteBuffer> getSharedReactiveConnection() {
        client.awaitInitialConnection();
        ReactiveConnections reactive = reactiveConnections;
        if (reactive == null) {
            throw new IllegalStateException("LockstepConnectionFactory has not been started; call start() first");
        }
        return CacheWrite.route(reactive.shared(), reactive.invalidating(), client.sharedConnections());
    }

    /** Returns the original factory's Lettuce client, for libraries that need it. Connections opened with it bypass Lockstep. */
    @Override
    public @Nullable AbstractRedisClient getNativeClient() {
        return plain().getNativeClient();
    }

    @Override
    public RedisClusterConnection getClusterConnection() {
        return client.newClusterConnection();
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
        return client.startedOriginal();
    }

    @Override
    public @Nullable DataAccessException translateExceptionIfPossible(RuntimeException failure) {
        DataAccessException translated = ExceptionTranslation.translate(failure);
        return translated != null ? translated : super.translateExceptionIfPossible(failure);
    }

    @Override
    public void stop() {
        client.awaitBackgroundWork();
        super.stop();
    }

    @Override
    public void destroy() {
        super.destroy();
        client.close();
    }
}
