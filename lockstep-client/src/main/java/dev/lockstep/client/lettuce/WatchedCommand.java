package dev.lockstep.client.lettuce;

import io.lettuce.core.protocol.CommandWrapper;
import io.lettuce.core.protocol.RedisCommand;

/** A command that runs a hook when it ends, before its caller sees the result. */
public final class WatchedCommand<K, V, T> extends CommandWrapper<K, V, T> {

    private final Runnable onCompleted;

    /** @param onCompleted may run more than once */
    public WatchedCommand(RedisCommand<K, V, T> command, Runnable onCompleted) {
        super(command);
        this.onCompleted = onCompleted;
    }

    @Override
    public void complete() {
        onCompleted.run();
        super.complete();
    }

    @Override
    public boolean completeExceptionally(Throwable cause) {
        onCompleted.run();
        return super.completeExceptionally(cause);
    }

    /**
     * Also runs the hook, since a caller cancels the inner command directly. The client's timeout check polls this method, and so notices
     * that.
     */
    @Override
    public boolean isDone() {
        boolean done = super.isDone();
        if (done) {
            onCompleted.run();
        }
        return done;
    }
}
