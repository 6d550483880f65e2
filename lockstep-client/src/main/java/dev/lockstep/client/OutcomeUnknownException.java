package dev.lockstep.client;

import io.lettuce.core.RedisException;

/**
 * Lockstep sent a write and got no reply, so the server may or may not have executed it. Lockstep does not repeat the write, because a
 * second execution could change the result.
 */
public final class OutcomeUnknownException extends RedisException {

    public OutcomeUnknownException(String message) {
        super(message);
    }
}
