package dev.lockstep.spring.internal.connection;

import dev.lockstep.client.NotSentException;
import dev.lockstep.client.OutcomeUnknownException;
import dev.lockstep.topology.internal.Causes;
import io.lettuce.core.codec.ByteArrayCodec;
import java.lang.reflect.Method;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Releases the lock of Spring's locking cache writer if a command on it fails. The lock does not expire, so it would otherwise block the
 * cache for ever.
 */
final class WriterLocks {

    private static final ByteBuffer SUFFIX = StandardCharsets.US_ASCII.encode("~lock");

    /** Longer than the cache's own timeout, so that the release outlasts an outage. */
    private static final Duration RELEASE_TIMEOUT = Duration.ofMinutes(10);

    private WriterLocks() {}

    /** The lock that this call of Lettuce's API takes or releases; null for any other call. */
    static byte @Nullable [] keyOf(Method method, @Nullable Object @Nullable [] arguments) {
        if (arguments == null || !(isRelease(method) || method.getName().startsWith("set"))) {
            return null;
        }
        Object first = arguments[0] instanceof Object[] keys && keys.length == 1 ? keys[0] : arguments[0];
        ByteBuffer key = switch (first) {
            case byte[] bytes -> ByteBuffer.wrap(bytes);
            case ByteBuffer buffer -> buffer.slice();
            case null, default -> null;
        };
        if (key == null || !hasSuffix(key)) {
            return null;
        }
        byte[] copy = new byte[key.remaining()];
        key.get(copy);
        return copy;
    }

    private static boolean hasSuffix(ByteBuffer key) {
        int start = key.remaining() - SUFFIX.remaining();
        return start >= 0 && key.slice(start, SUFFIX.remaining()).equals(SUFFIX);
    }

    private static boolean isRelease(Method method) {
        return method.getName().equals("del");
    }

    /** Deletes the lock if it may still be set: after a command whose outcome is unknown, or a release that was never sent. */
    static void releaseIfStuck(@Nullable Throwable failure, Method method, byte[] lock, ViewConnections connections) {
        if (failure != null
                && (Causes.find(failure, OutcomeUnknownException.class) != null
                        || (isRelease(method) && Causes.find(failure, NotSentException.class) != null))) {
            connections
                    .withTimeout(RELEASE_TIMEOUT)
                    .shared(ByteArrayCodec.INSTANCE)
                    .async()
                    .del(lock);
        }
    }
}
