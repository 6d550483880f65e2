package dev.lockstep.client;

import io.lettuce.core.RedisException;

/**
 * The call was certainly not executed by any server: it is safe to make it again. Lockstep already kept trying within the
 * call's time. Where repeating cannot help it is a {@link RefusedException}.
 */
public class NotSentException extends RedisException {

    public NotSentException(String message) {
        super(message);
    }

    public NotSentException(String message, Throwable cause) {
        super(message, cause);
    }
}
