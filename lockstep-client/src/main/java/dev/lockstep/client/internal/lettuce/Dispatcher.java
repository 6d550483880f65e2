package dev.lockstep.client.internal.lettuce;

import io.lettuce.core.protocol.RedisCommand;
import java.net.SocketAddress;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Executes the commands of a {@link Facade}, a Lettuce connection without a socket. Runs on the caller's thread, and must
 * not block.
 */
@FunctionalInterface
public interface Dispatcher {

    /**
     * The exception that fails the command's future at once; null to accept the command. The facade asks before Lettuce notes any
     * state, such as a MULTI. An exception that this method throws reaches the caller.
     */
    default @Nullable RuntimeException refusal(RedisCommand<?, ?, ?> command) {
        return null;
    }

    /** Takes the command, and later completes it exactly once. If this method throws, the command fails at once. */
    void dispatch(RedisCommand<?, ?, ?> command);

    /**
     * The exception for a command that is still incomplete well after its timeout; null to use Lettuce's timeout exception, which suits
     * reads.
     */
    default @Nullable RuntimeException overdue(RedisCommand<?, ?, ?> command) {
        return null;
    }

    /** The remote endpoint for tracing spans, which begin before the node is chosen. Null disables tracing. */
    default @Nullable SocketAddress peer() {
        return null;
    }

    /** Sets the timeout of later calls. */
    default void timeout(Duration timeout) {}

    /** Sets whether later calls form a pipeline, in which no call overtakes another. */
    default void pipeline(boolean on) {}

    /** False once no call can succeed any more, so that a pool replaces the connection. */
    default boolean isOpen() {
        return true;
    }

    /** Releases what belongs to this facade alone. Shared connections stay open. */
    default void close() {}

    /** How long the command asks to wait in the server. */
    default long blockNanos(RedisCommand<?, ?, ?> command) {
        return 0;
    }
}
