package dev.lockstep.readthrough;

/**
 * The counters of a {@link ReadThrough} since its creation. Each is exact; together they are not an atomic snapshot.
 *
 * @param hits reads served from Redis or from the near cache
 * @param nearHits hits served from the near cache
 * @param loads keys loaded from the database
 * @param refreshes loads that replaced a value before it expired, while readers got the current one
 * @param unfilled reads whose value was loaded but not cached, for example because a writer was active or Redis unreachable
 * @param waits reads that waited for another thread or process to load the same value
 * @param changes transactions whose changes were reported
 */
public record ReadThroughStats(
        long hits, long nearHits, long loads, long refreshes, long unfilled, long waits, long changes) {}
