package dev.lockstep.spring.internal.connection;

import dev.lockstep.client.Exclusive;
import dev.lockstep.client.RepairPolicy;
import dev.lockstep.client.View;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.api.reactive.RedisReactiveCommands;
import io.lettuce.core.codec.RedisCodec;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** Lazily creates the Lettuce connections that Spring Data needs for one {@link View}. They are handles: the client owns the sockets. */
public final class ViewConnections {

    private final View<String, String> view;
    private final BooleanSupplier hasReplicas;
    private final Map<RedisCodec<?, ?>, StatefulRedisConnection<?, ?>> sharedByCodec = new ConcurrentHashMap<>();
    private final Map<Duration, ViewConnections> byTimeout = new ConcurrentHashMap<>();

    private volatile @Nullable ViewConnections invalidating;

    public ViewConnections(View<String, String> view, BooleanSupplier hasReplicas) {
        this.view = view;
        this.hasReplicas = hasReplicas;
    }

    Duration timeout() {
        return view.timeout();
    }

    /** These connections, with any {@link TimeoutOverride} of this thread. */
    public ViewConnections withTimeoutOverride() {
        Duration timeout = TimeoutOverride.current();
        return timeout == null ? this : withTimeout(timeout);
    }

    /** The same connections, for calls that must end within this time. */
    ViewConnections withTimeout(Duration timeout) {
        ViewConnections existing = byTimeout.get(timeout);
        return existing != null
                ? existing
                : byTimeout.computeIfAbsent(timeout, any -> new ViewConnections(view.within(any), hasReplicas));
    }

    /**
     * The same connections, for writes whose keys are deleted if a failover loses them. Returns this object if there are no replicas: no
     * write is ever confirmed then, so even a clean restart of Redis would count all writes as lost, and delete their keys.
     */
    public ViewConnections invalidating() {
        if (!hasReplicas.getAsBoolean()) {
            return this;
        }
        ViewConnections existing = invalidating;
        if (existing == null) {
            existing = new ViewConnections(view.repairing(RepairPolicy.INVALIDATE), hasReplicas);
            invalidating = existing;
        }
        return existing;
    }

    /** The connection that all callers share. It is replaced if the application has closed it through getNativeConnection(). */
    @SuppressWarnings("unchecked")
    public <K, V> StatefulRedisConnection<K, V> shared(RedisCodec<K, V> codec) {
        var connection = (StatefulRedisConnection<K, V>) sharedByCodec.get(codec);
        if (connection == null || !connection.isOpen()) {
            connection = view.codec(codec).connection();
            sharedByCodec.put(codec, connection);
        }
        return connection;
    }

    /** A connection for the blocking commands of one caller, which may close it. */
    StatefulRedisConnection<byte[], byte[]> openBlockingConnection() {
        return view.bytes().connection();
    }

    /** A connection for one pipeline, whose commands keep their order even around blocking ones. */
    StatefulRedisConnection<byte[], byte[]> openPipeline() {
        StatefulRedisConnection<byte[], byte[]> connection = view.bytes().connection();
        connection.setAutoFlushCommands(false);
        return connection;
    }

    /** A connection for a transaction. The key is one of the transaction's, and selects the shard; null if none is known yet. */
    Exclusive<byte[], byte[]> openExclusive(byte @Nullable [] key) {
        if (key != null) {
            return view.bytes().exclusive(key);
        }
        try {
            return view.bytes().exclusive();
        } catch (UnsupportedOperationException e) {
            throw new UnsupportedOperationException(
                    "Cannot start a transaction on Redis Cluster, because its hash slot is unknown. Before multi(),"
                            + " call watch(key) with one of the transaction's keys. All its keys must be in one"
                            + " slot, so give them a common hash tag such as {user1}",
                    e);
        }
    }

    /** The only caller of Lettuce's {@code reactive()}, which is deprecated, but has no successor in Lettuce 6. */
    @SuppressWarnings("deprecation")
    public static <K, V> RedisReactiveCommands<K, V> reactive(StatefulRedisConnection<K, V> connection) {
        return connection.reactive();
    }
}
