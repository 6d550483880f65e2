package dev.lockstep.client.internal.path;

import dev.lockstep.client.internal.command.CommandTraits;
import dev.lockstep.client.internal.command.Request;
import dev.lockstep.client.lettuce.Dispatcher;
import io.lettuce.core.protocol.RedisCommand;
import java.net.SocketAddress;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** The state of one Lettuce connection over a view: its timeout, whether it is a pipeline, and whether it is closed. */
public final class ViewConnection implements Dispatcher {

    private final CallQueue queue;
    private final boolean shared;
    private volatile CommandPath path;
    private volatile boolean pipelined;
    private volatile boolean closed;

    /** @param shared whether this is the view's own connection, which no caller may close or turn into a pipeline */
    public ViewConnection(CommandPath path, CallQueue queue, boolean shared) {
        this.path = path;
        this.queue = queue;
        this.shared = shared;
    }

    @Override
    public @Nullable RuntimeException refusal(RedisCommand<?, ?, ?> command) {
        RuntimeException refusal = CommandPath.refusal(command, CommandTraits.of(command));
        return refusal == null && closed ? CallQueue.closed(command) : refusal;
    }

    @Override
    public void dispatch(RedisCommand<?, ?, ?> command) {
        queue.add(path, command, Request.of(command), pipelined);
    }

    @Override
    public @Nullable RuntimeException overdue(RedisCommand<?, ?, ?> command) {
        return CommandPath.overdue(command);
    }

    @Override
    public SocketAddress peer() {
        return path.peer();
    }

    @Override
    public void timeout(Duration timeout) {
        CommandPath before = path;
        path = before.with(before.policy().within(timeout));
    }

    @Override
    public void pipeline(boolean on) {
        if (on && shared) {
            throw new UnsupportedOperationException(
                    "setAutoFlushCommands(false) is not allowed on a shared view: it would put the calls"
                            + " of all threads into one pipeline. Call it on a View.connection(), or use View.batch");
        }
        pipelined = on;
    }

    @Override
    public boolean isOpen() {
        return !path.isClosed();
    }

    @Override
    public void close() {
        if (!shared) {
            closed = true;
            queue.close(path);
        }
    }
}
