package dev.lockstep.client.internal.runtime;

import io.lettuce.core.protocol.AsyncCommand;
import io.lettuce.core.protocol.RedisCommand;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One socket to one server, with the event loop that serves it. It never reconnects. The hooks run on the event loop.
 *
 * <p>Only the event loop may set a hook or write commands together. Any thread may call the other methods.
 */
public interface Connection {

    /** Throws a {@code RejectedExecutionException} if the event loop has ended, and may throw an {@code IllegalStateException} if the socket
     * was lost before the first task. */
    void execute(Runnable task);

    /** Runs the task after the event loop has read the socket once more, unless that shows it closed. Only for the event loop. */
    default void afterReading(Runnable task) {
        execute(task);
    }

    boolean isEventLoop(Thread thread);

    /** Runs the hook whenever bytes arrive. */
    void onRead(Runnable hook);

    /** Runs the hook when the socket is lost, before the unanswered commands fail; at once if the socket is lost already. */
    void onLoss(Runnable hook);

    /** Whether the socket was lost by the peer's orderly close, and not by an error or a close on this side. Needs {@link #onRead}. */
    default boolean wasClosedByPeer() {
        return false;
    }

    /** Gives the hook the keys of each invalidation message, or null for all keys. The messages keep their order with the replies. */
    void onInvalidation(Consumer<@Nullable List<ByteBuffer>> hook);

    /** Sends one command. If that is not possible, only this command fails. */
    void write(RedisCommand<?, ?, ?> command);

    /** As {@link #write}, and returns the reply. */
    default <T> CompletableFuture<T> query(RedisCommand<byte[], byte[], T> command) {
        AsyncCommand<byte[], byte[], T> reply = new AsyncCommand<>(command);
        write(reply);
        return reply;
    }

    /**
     * Writes the commands in order for the next {@link #flush}. If that is not possible, the socket closes, and the commands may never
     * be completed.
     *
     * @param commands must not change afterwards
     * @param length about how many bytes they take
     */
    void writeTogether(List<? extends RedisCommand<?, ?, ?>> commands, int length);

    void flush();

    /** Closes the socket without waiting. */
    void drop();
}
