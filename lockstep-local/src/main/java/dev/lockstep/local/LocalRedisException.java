package dev.lockstep.local;

/** Thrown when an operation on a local test deployment fails. The message describes the failure and what to do next. */
public final class LocalRedisException extends RuntimeException {
    public LocalRedisException(String message) {
        super(message);
    }

    public LocalRedisException(String message, Throwable cause) {
        super(message, cause);
    }
}
