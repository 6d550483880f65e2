package dev.lockstep.drill;

import java.util.List;
import java.util.Map;

/**
 * All that happened to one cache and its rows. Times are nanoseconds since the first call.
 *
 * @param rest each row's value after all threads had been idle for a moment; without rows that could not be read
 * @param parts how long the cache held up each transaction
 * @param samples the running totals of reads and of hits in Redis
 */
record CacheHistory(
        List<Read> reads,
        List<Commit> commits,
        Map<Integer, AtRest> rest,
        List<Failure> failures,
        List<Part> parts,
        List<Sample> samples) {

    /** The time of an event that never happened. */
    static final long NEVER = Long.MAX_VALUE;

    /**
     * What a reader got for a row.
     *
     * @param fromReplica whether this very call loaded it from a replica of the database
     * @param reader the name of its thread
     * @param origin the load that gave the value, in words; empty if unknown
     */
    record Read(
            int row, RowVersion seen, long invoked, long returned, boolean fromReplica, String reader, String origin) {}

    /**
     * A new version of one row.
     *
     * @param ended when the commit returned; {@link #NEVER} if its outcome is unknown
     * @param told when the writer had notified the cache; {@link #NEVER} if the writer died first
     */
    record Commit(int row, RowVersion made, long invoked, long ended, long told) {}

    /** A row's final value in the cache and in the database. */
    record AtRest(RowVersion cached, RowVersion stored) {}

    /** A call that ended with an exception. */
    record Failure(long at, String what, boolean isRead) {}

    /** How long the cache held up a transaction. */
    record Part(long from, long nanos) {}

    /** The running totals at one moment. */
    record Sample(long at, long reads, long hits) {}

    CacheHistory {
        reads = List.copyOf(reads);
        commits = List.copyOf(commits);
        rest = Map.copyOf(rest);
        failures = List.copyOf(failures);
        parts = List.copyOf(parts);
        samples = List.copyOf(samples);
    }
}
