package dev.lockstep.client.lettuce;

import io.lettuce.core.protocol.CommandWrapper;
import io.lettuce.core.protocol.RedisCommand;

/**
 * A command that gives notice of its end, before its caller learns of it.
 *
 * @param <K> key type
 * @param <V> value type
 * @param <T> result type
 */
public final class WatchedCommand<K, V, T> extends CommandWrapper<K, V, T> {

    private final Runnable ended;

    /** @param ended may run more than once */
    public WatchedCommand(RedisCommand<K, V, T> command, Runnable ended) {
        super(command);
        this.ended = ended;
    }

    @Override
    public void complete() {
        ended.run();
        super.complete();
    }

    @Override
    public boolean completeExceptionally(Throwable why) {
        ended.run();
        return super.completeExceptionally(why);
    }

    /** A caller cancels the command inside, without notice. The sweep of deadlines asks here until each call is done. */
    @Override
    public boolean isDone() {
        boolean done = super.isDone();
        if (done) {
            ended.run();
        }
        return done;
    }
}
