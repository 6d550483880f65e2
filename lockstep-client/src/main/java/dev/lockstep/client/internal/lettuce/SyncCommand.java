package dev.lockstep.client.internal.lettuce;

import io.lettuce.core.RedisAsyncCommandsImpl;
import io.lettuce.core.codec.RedisCodec;
import io.lettuce.core.protocol.AsyncCommand;
import io.lettuce.core.protocol.RedisCommand;
import java.util.concurrent.TimeUnit;

/** A command of the synchronous API. The calling thread does nothing but wait for it. */
final class SyncCommand<K, V, T> extends AsyncCommand<K, V, T> implements Waited {

    private static final long GRACE_MILLIS = 1000;

    private final Facade<K, V> facade;

    private SyncCommand(RedisCommand<K, V, T> command, Facade<K, V> facade) {
        super(command);
        this.facade = facade;
    }

    /**
     * Waits for a grace period beyond the timeout, since the client's timer fails the call with a more precise exception. The period starts
     * only when this thread runs again, so the other threads still get their turn after a JVM pause. It expires only if the timer is
     * blocked.
     */
    @Override
    public boolean await(long timeout, TimeUnit unit) {
        if (super.await(timeout, unit) || super.await(GRACE_MILLIS, TimeUnit.MILLISECONDS)) {
            return true;
        }
        // A write fails with an exception that says that its outcome is unknown. For a read (null), Lettuce reports
        // the timeout.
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
            SyncCommand<K, V, T> syncCommand = new SyncCommand<>(command, facade);
            RedisCommand<K, V, T> dispatched = facade.dispatch(syncCommand);
            return dispatched instanceof AsyncCommand<K, V, T> wrapped ? wrapped : syncCommand;
        }
    }
}
