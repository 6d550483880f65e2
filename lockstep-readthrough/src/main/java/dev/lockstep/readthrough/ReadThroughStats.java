package dev.lockstep.readthrough;

/**
 * What became of the reads and writes of a {@link ReadThrough} since it was made. Each number is exact; together they are not an
 * atomic snapshot.
 *
 * @param hits reads that were answered from Redis, or from the near cache
 * @param nearHits those of them that the near cache answered
 * @param loads how many keys the database was asked for
 * @param refreshes those of them that were reloaded before they expired, while readers got the present value
 * @param unfilled reads whose value was loaded and not put into Redis: a writer was under way, or Redis away
 * @param waits reads that waited for another thread or process to load the same value
 * @param changes transactions whose changes were reported
 */
public record ReadThroughStats(
        long hits, long nearHits, long loads, long refreshes, long unfilled, long waits, long changes) {}
