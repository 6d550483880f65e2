package dev.lockstep.client;

import dev.lockstep.client.internal.call.Policy;
import dev.lockstep.client.internal.path.ClientCore;
import dev.lockstep.client.internal.path.ExclusivePath;
import dev.lockstep.client.lettuce.Facade;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.api.async.RedisAsyncCommands;
import io.lettuce.core.api.sync.RedisCommands;
import io.lettuce.core.codec.RedisCodec;

/**
 * A connection to the primary that one caller has to itself: MULTI, WATCH, EXEC, SELECT, WAIT, CLIENT.
 *
 * <p>It belongs to one primary. When that is lost, the calls on it end with the exception that says what became of them,
 * and another one must be opened; a transaction is never repeated by itself. What it writes is seen by the {@link Lockstep}'s
 * session reads. To be used by one thread at a time, like the transaction that it may hold; {@link #close()} may be called
 * from any.
 *
 * @param <K> key type
 * @param <V> value type
 */
public final class Exclusive<K, V> implements AutoCloseable {

    private final Facade<K, V> facade;

    /** @param slot of the connection's keys; -1 without a Redis Cluster */
    Exclusive(ClientCore core, RedisCodec<K, V> codec, Policy policy, int slot) {
        this.facade = core.facade(ExclusivePath.open(core, policy, slot), codec, policy);
    }

    /** Lettuce's blocking API on this connection. */
    public RedisCommands<K, V> sync() {
        return facade.sync();
    }

    /** Lettuce's asynchronous API on this connection. */
    public RedisAsyncCommands<K, V> async() {
        return facade.async();
    }

    /** Lettuce's connection, for its pools and its reactive API. It is no longer open once its primary is lost. */
    public StatefulRedisConnection<K, V> connection() {
        return facade;
    }

    /** Closes the connection; a transaction that was not executed is discarded. */
    @Override
    public void close() {
        facade.close();
    }
}
