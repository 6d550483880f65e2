package dev.lockstep.client.internal.path;

import dev.lockstep.client.internal.command.BlockTime;
import dev.lockstep.client.internal.command.CommandTraits;
import dev.lockstep.client.internal.command.EncodedRequest;
import dev.lockstep.client.internal.lettuce.Dispatcher;
import io.lettuce.core.protocol.RedisCommand;
import java.net.SocketAddress;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Sends the commands of a Lettuce connection that has no socket of its own. The application gets such connections from a {@code View},
 * which fixes their consistency level and codec. A {@link CallQueue} keeps the commands in order, and a {@link CallDispatcher} routes them
 * over the client's sockets.
 */
public final class ViewConnection implements Dispatcher {

    private final CallQueue queue;
    private final boolean shared;
    private volatile CallDispatcher dispatcher;
    private volatile boolean pipelined;
    private volatile boolean closed;

    private ViewConnection(CallDispatcher dispatcher, CallQueue queue, boolean shared) {
        this.dispatcher = dispatcher;
        this.queue = queue;
        this.shared = shared;
    }

    /** A connection for all threads, which none of them may close or turn into a pipeline. */
    public static ViewConnection shared(CallDispatcher dispatcher, CallQueue queue) {
        return new ViewConnection(dispatcher, queue, /* shared= */ true);
    }

    /** A connection for one owner. */
    public static ViewConnection unshared(CallDispatcher dispatcher, CallQueue queue) {
        return new ViewConnection(dispatcher, queue, /* shared= */ false);
    }

    @Override
    public @Nullable RuntimeException refusal(RedisCommand<?, ?, ?> command) {
        RuntimeException refusal = CallDispatcher.refusal(command, CommandTraits.of(command));
        return refusal == null && closed ? CallQueue.closedException(command) : refusal;
    }

    @Override
    public void dispatch(RedisCommand<?, ?, ?> command) {
        queue.add(dispatcher, command, EncodedRequest.of(command), pipelined);
    }

    @Override
    public @Nullable RuntimeException overdue(RedisCommand<?, ?, ?> command) {
        return CallDispatcher.overdueException(command);
    }

    @Override
    public long blockNanos(RedisCommand<?, ?, ?> command) {
        return BlockTime.nanos(command);
    }

    @Override
    public SocketAddress peer() {
        return dispatcher.tracingPeer();
    }

    @Override
    public void timeout(Duration timeout) {
        CallDispatcher before = dispatcher;
        dispatcher = before.withPolicy(before.policy().withTimeout(timeout));
    }

    @Override
    public void pipeline(boolean on) {
        if (on && shared) {
            throw new UnsupportedOperationException(
                    "setAutoFlushCommands(false) is not allowed on a shared connection: it would put the calls"
                            + " of all threads into one pipeline. Use your own connection from View.connection(),"
                            + " or use View.batch");
        }
        pipelined = on;
    }

    /** Whether the client is open. The Lettuce connection that calls this knows itself whether it was closed. */
    @Override
    public boolean isOpen() {
        return !dispatcher.isClosed();
    }

    @Override
    public void close() {
        if (!shared) {
            closed = true;
            queue.close(dispatcher);
        }
    }
}
