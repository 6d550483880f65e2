package dev.lockstep.client.lettuce;

import io.lettuce.core.RedisAsyncCommandsImpl;
import io.lettuce.core.codec.RedisCodec;
import io.lettuce.core.protocol.AsyncCommand;
import io.lettuce.core.protocol.RedisCommand;

/** A command of the synchronous API. The calling thread does nothing but wait for it. */
final class WaitedCommand<K, V, T> extends AsyncCommand<K, V, T> implements Waited {

    private WaitedCommand(RedisCommand<K, V, T> command) {
        super(command);
    }

    @Override
    public boolean isAlone() {
        return true;
    }

    /** The asynchronous API that the synchronous API wraps. */
    static final class Commands<K, V> extends RedisAsyncCommandsImpl<K, V> {

        private final Facade<K, V> facade;

        Commands(Facade<K, V> facade, RedisCodec<K, V> codec) {
            super(facade, codec);
            this.facade = facade;
        }

        @Override
        public <T> AsyncCommand<K, V, T> dispatch(RedisCommand<K, V, T> command) {
            WaitedCommand<K, V, T> waited = new WaitedCommand<>(command);
            RedisCommand<K, V, T> dispatched = facade.dispatch(waited);
            return dispatched instanceof AsyncCommand<K, V, T> wrapped ? wrapped : waited;
        }
    }
}
