package dev.lockstep.client;

import io.lettuce.core.RedisException;

/**
 * No node can answer a read at the requested {@link Consistency}. Either a failover rolled back data that the session had seen, or no
 * primary was reachable to determine how far the replicas lag.
 */
public final class StaleReadException extends RedisException {

    public StaleReadException(String message) {
        super(message);
    }
}
