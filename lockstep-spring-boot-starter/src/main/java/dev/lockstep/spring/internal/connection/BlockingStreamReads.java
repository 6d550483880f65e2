package dev.lockstep.spring.internal.connection;

import dev.lockstep.client.NoPrimaryException;
import dev.lockstep.client.OutcomeUnknownException;
import io.lettuce.core.RedisCommandTimeoutException;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.dao.DataAccessException;
import org.springframework.data.redis.connection.RedisStreamCommands;
import org.springframework.data.redis.connection.stream.StreamReadOptions;

/**
 * Makes a blocking read of a stream return no entries, instead of an error, if the primary dies or there is none.
 *
 * <p>Spring Data ends the subscription of a stream's listener with the first error, and never restarts it.
 */
public final class BlockingStreamReads {
    /* Entries that the primary sent to a group's consumer just before it died, and that never arrived, stay pending, as
     * after any lost connection: XPENDING and XCLAIM are made for that. */

    private static final Logger log = LoggerFactory.getLogger(BlockingStreamReads.class);

    private BlockingStreamReads() {}

    static RedisStreamCommands wrap(RedisStreamCommands commands) {
        return InterfaceProxy.of(RedisStreamCommands.class, (method, arguments) -> {
            try {
                return InterfaceProxy.invokeOn(commands, method, arguments);
            } catch (DataAccessException e) {
                if (!isBlockingRead(arguments) || !isOutage(e.getCause())) {
                    throw e;
                }
                return List.of();
            }
        });
    }

    private static boolean isBlockingRead(@Nullable Object @Nullable [] arguments) {
        return arguments != null
                && Arrays.stream(arguments)
                        .anyMatch(argument -> argument instanceof StreamReadOptions options && options.isBlocking());
    }

    /** Whether a blocking read failed only because the servers were unavailable. */
    public static boolean isOutage(@Nullable Throwable cause) {
        boolean outage = cause instanceof NoPrimaryException
                || cause instanceof OutcomeUnknownException
                || cause instanceof RedisCommandTimeoutException;
        if (outage) {
            log.debug("A blocking stream read failed or timed out during a Redis outage", cause);
        }
        return outage;
    }
}
