package dev.lockstep.client;

import io.lettuce.core.RedisException;

/**
 * No node can answer a read as fresh as promised. Either a failover took back what the session had seen, or Lockstep could not ask a
 * primary how far the replicas are behind.
 */
public final class StaleReadException extends RedisException {

    public StaleReadException(String message) {
        super(message);
    }
}
