package dev.lockstep.client.internal.lettuce;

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
     * Also runs the hook if the command is done. A caller cancels the inner command directly, which bypasses this wrapper. The client's
     * timeout check polls this method, so the hook still runs after a cancellation.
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
