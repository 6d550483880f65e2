package dev.lockstep.client;

import dev.lockstep.client.internal.call.CallPolicy;
import dev.lockstep.client.internal.lettuce.Facade;
import dev.lockstep.client.internal.path.ClientCore;
import dev.lockstep.client.internal.path.ExclusiveDispatcher;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.api.async.RedisAsyncCommands;
import io.lettuce.core.api.sync.RedisCommands;
import io.lettuce.core.codec.RedisCodec;
import java.util.function.IntSupplier;

/**
 * A connection to the primary that one caller has to itself, for MULTI, WATCH, EXEC, SELECT, WAIT and CLIENT.
 *
 * <p>The connection belongs to one primary. If that primary is lost, each open call fails with an exception that says whether it ran,
 * and you must open another connection. Lockstep never repeats a transaction. The session reads of the {@link Lockstep} see what this
 * connection writes. Only one thread at a time may use it, since it may hold a transaction, but any thread may close it.
 *
 * @param <K> key type
 * @param <V> value type
 */
public final class Exclusive<K, V> implements AutoCloseable {

    private final Facade<K, V> facade;

    /** @param slot supplies the hash slot of the connection's keys; -1 without a Redis Cluster */
    Exclusive(ClientCore core, RedisCodec<K, V> codec, CallPolicy policy, IntSupplier slot) {
        this.facade = core.newFacade(ExclusiveDispatcher.open(core, policy, slot), codec, policy);
    }

    /** Lettuce's blocking API on this connection. */
    public RedisCommands<K, V> sync() {
        return facade.sync();
    }

    /** Lettuce's asynchronous API on this connection. */
    public RedisAsyncCommands<K, V> async() {
        return facade.async();
    }

    /** This connection as Lettuce's type, for pools and the reactive API. It counts as closed once its primary is lost. */
    public StatefulRedisConnection<K, V> connection() {
        return facade;
    }

    /** Discards a transaction that was not executed. The socket is kept for reuse unless a command has changed its state. */
    @Override
    public void close() {
        facade.close();
    }
}
