package dev.lockstep.client.lettuce;

import io.lettuce.core.RedisAsyncCommandsImpl;
import io.lettuce.core.codec.RedisCodec;
import io.lettuce.core.protocol.AsyncCommand;
import io.lettuce.core.protocol.RedisCommand;
import java.util.concurrent.TimeUnit;

/** A command of the synchronous API. The calling thread does nothing but wait for it. */
final class WaitedCommand<K, V, T> extends AsyncCommand<K, V, T> implements Waited {

    private static final long BACKSTOP_MILLIS = 1000;

    private final Facade<K, V> facade;

    private WaitedCommand(RedisCommand<K, V, T> command, Facade<K, V> facade) {
        super(command);
        this.facade = facade;
    }

    /**
     * Waits a little longer than the call's timeout, since the call's own exception says more. That time begins only when this thread
     * runs again, so after a pause of the process the other threads still get their turn. It runs out if the client's timer is blocked.
     */
    @Override
    public boolean await(long timeout, TimeUnit unit) {
        if (super.await(timeout, unit) || super.await(BACKSTOP_MILLIS, TimeUnit.MILLISECONDS)) {
            return true;
        }
        RuntimeException overdue = facade.overdue(this);
        if (overdue != null) {
            completeExceptionally(overdue);
        }
        return overdue != null;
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
            WaitedCommand<K, V, T> waited = new WaitedCommand<>(command, facade);
            RedisCommand<K, V, T> dispatched = facade.dispatch(waited);
            return dispatched instanceof AsyncCommand<K, V, T> wrapped ? wrapped : waited;
        }
    }
}
