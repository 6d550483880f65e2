package dev.lockstep.sync.internal.transfer.target;

import dev.lockstep.sync.internal.transfer.server.RateLimiter;

/**
 * Limits the rate at which all source shards together write to the target. Thread-safe.
 *
 * @param keys counts the keys of the snapshot, and later the commands of the stream
 */
public record Throttle(RateLimiter keys, RateLimiter bytes) {}
