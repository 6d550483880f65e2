package dev.lockstep.client;

import io.lettuce.core.RedisException;

/**
 * No server has executed the call, so it is safe to make it again. Lockstep has already kept trying within the call's timeout. If
 * another try cannot help, the exception is a {@link RefusedException}.
 */
public class NotSentException extends RedisException {

    public NotSentException(String message) {
        super(message);
    }

    public NotSentException(String message, Throwable cause) {
        super(message, cause);
    }
}
