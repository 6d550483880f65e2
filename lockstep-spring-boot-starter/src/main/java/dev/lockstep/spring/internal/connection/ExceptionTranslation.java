package dev.lockstep.spring.internal.connection;

import dev.lockstep.client.NotSentException;
import dev.lockstep.client.OutcomeUnknownException;
import dev.lockstep.client.RefusedException;
import dev.lockstep.topology.internal.Causes;
import io.lettuce.core.RedisCommandTimeoutException;
import io.lettuce.core.RedisException;
import io.netty.handler.codec.DecoderException;
import org.jspecify.annotations.Nullable;
import org.springframework.dao.DataAccessException;
import org.springframework.dao.InvalidDataAccessApiUsageException;
import org.springframework.dao.QueryTimeoutException;
import org.springframework.data.redis.RedisConnectionFailureException;
import org.springframework.data.redis.RedisSystemException;

/** Translates Lockstep's exceptions into Spring's. It keeps their messages, which say whether the command was executed. */
public final class ExceptionTranslation {

    private ExceptionTranslation() {}

    /** Null if the failure is not one of Lockstep's. */
    public static @Nullable DataAccessException translate(Throwable failure) {
        for (Throwable cause : Causes.of(failure)) {
            String message = String.valueOf(cause.getMessage());
            if (cause instanceof DecoderException) {
                return new RedisSystemException(message, cause);
            }
            if (cause instanceof RefusedException || cause instanceof UnsupportedOperationException) {
                return new InvalidDataAccessApiUsageException(message, cause);
            }
            if (cause instanceof NotSentException) {
                return new RedisConnectionFailureException(message, cause);
            }
            if (cause instanceof OutcomeUnknownException || cause instanceof RedisCommandTimeoutException) {
                return new QueryTimeoutException(message, cause);
            }
            if (cause instanceof RedisException
                    && cause.getClass().getPackageName().startsWith("dev.lockstep")) {
                return new RedisSystemException(message, cause);
            }
        }
        return null;
    }
}
