package dev.lockstep.drill.internal.database;

import dev.lockstep.drill.DatabaseOutage;
import java.io.Serializable;
import java.util.List;
import java.util.Map;

/**
 * All that happened to one cache and its rows. Times are nanoseconds since the first call.
 *
 * @param rest each row after all threads had ended; without rows that no pod could read
 * @param parts how long the cache held up each transaction
 * @param samples the running totals of reads and hits
 */
record CacheHistory(
        List<Read> reads,
        List<Commit> commits,
        Map<Integer, AtRest> rest,
        List<Failure> failures,
        List<Part> parts,
        List<Sample> samples,
        List<Lapse> lapses) {

    /** The time of an event that never happened. */
    static final long NEVER = DatabaseOutage.NEVER;

    /** Whether a read's own load went to a replica of the database. */
    enum Replica {
        NO,
        /** It did, and the cache did not count that. */
        UNCOUNTED,
        /** It did, and the cache counted that. */
        COUNTED
    }

    /**
     * What a reader got for a row.
     *
     * @param reader the name of its thread
     * @param origin the load that gave the value, in words; empty if unknown
     */
    record Read(
            int row,
            RowVersion seen,
            long invoked,
            long returned,
            Replica replica,
            int pod,
            String reader,
            String origin)
            implements Serializable {

        boolean fromReplica() {
            return replica != Replica.NO;
        }
    }

    /**
     * A new version of one row.
     *
     * @param ended when the commit returned; {@link #NEVER} if its outcome is unknown
     * @param notified when the writer had notified the cache; {@link #NEVER} if the writer died first
     */
    record Commit(int row, RowVersion made, long invoked, long ended, long notified) implements Serializable {}

    /** What each pod read for a row at the end, and what the database had. */
    record AtRest(List<Read> reads, RowVersion stored) {}

    /** A call that ended with an exception. */
    record Failure(long at, String what, boolean isRead) implements Serializable {}

    /** How long the cache held up a transaction. */
    record Part(long from, long nanos) implements Serializable {}

    /** The running totals at one moment. */
    record Sample(long at, long reads, Caching.Counts counts) {}

    /**
     * A period in which a failover may have lost a notification that the writer has not repeated yet.
     *
     * @param from earlier notifications are not lost
     * @param to by this time, all lost notifications have been repeated
     */
    record Lapse(long from, long to) implements Serializable {}

    CacheHistory {
        reads = List.copyOf(reads);
        commits = List.copyOf(commits);
        rest = Map.copyOf(rest);
        failures = List.copyOf(failures);
        parts = List.copyOf(parts);
        samples = List.copyOf(samples);
        lapses = List.copyOf(lapses);
    }
}
