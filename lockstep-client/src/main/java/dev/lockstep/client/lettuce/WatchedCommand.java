package dev.lockstep.client.lettuce;

import io.lettuce.core.protocol.CommandWrapper;
import io.lettuce.core.protocol.RedisCommand;

/** A command that runs a hook when it ends, before its caller sees the result. */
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

    /** A caller cancels the inner command, which runs no hook. The sweep of deadlines polls this method, and so notices that. */
    @Override
    public boolean isDone() {
        boolean done = super.isDone();
        if (done) {
            ended.run();
        }
        return done;
    }
}
