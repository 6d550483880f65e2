package dev.lockstep.client.lettuce;

import io.lettuce.core.protocol.RedisCommand;
import java.net.SocketAddress;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** Where the commands of a {@link Facade} go. Called on the caller's thread; must not block. */
@FunctionalInterface
public interface Dispatcher {

    /**
     * Why a command's future fails at once; null if it does not. Asked before Lettuce keeps any state of it, such as a MULTI. An
     * exception that is thrown here reaches the caller.
     */
    default @Nullable RuntimeException refusal(RedisCommand<?, ?, ?> command) {
        return null;
    }

    /** Takes a command over; its future is completed later, exactly once. An exception fails it at once. */
    void dispatch(RedisCommand<?, ?, ?> command);

    /**
     * Whom a user's tracing is told as the other side of every command; a command is traced before it is known which node will
     * answer it. Null for no traces.
     */
    default @Nullable SocketAddress peer() {
        return null;
    }

    /** Later calls end within this time. */
    default void timeout(Duration timeout) {}

    /** Whether later calls form a pipeline, in which none overtakes another. */
    default void pipeline(boolean on) {}

    /** False once no call can succeed any more, so that a pool replaces the connection. */
    default boolean isOpen() {
        return true;
    }

    /** Releases what belongs to this facade alone; a view over shared connections has nothing to release. */
    default void close() {}
}
