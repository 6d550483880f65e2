package dev.lockstep.drill.internal.database;

import dev.lockstep.drill.DatabaseOutage;
import java.io.Serializable;
import java.util.List;
import java.util.Map;

/**
 * The recorded reads, commits and failures of one cache in a database drill, from all pods. Times are nanoseconds since the drill's first
 * call.
 *
 * @param finalStates the state of each row after all threads had ended; without rows that no pod could read
 * @param overheads the latency that the cache added to each transaction
 * @param samples the running totals of reads and hits
 */
record CacheHistory(
        List<Read> reads,
        List<Commit> commits,
        Map<Integer, FinalRowState> finalStates,
        List<Failure> failures,
        List<CommitOverhead> overheads,
        List<Sample> samples,
        List<InvalidationGap> invalidationGaps) {

    /** The time of an event that never happened. */
    static final long NEVER = DatabaseOutage.NEVER;

    /** Whether a read loaded its row from a database replica. */
    enum ReplicaLoad {
        NO,
        /** It did, but the cache's counter of replica reads did not increase. */
        UNCOUNTED,
        /** It did, and the cache's counter of replica reads increased. */
        COUNTED
    }

    /**
     * One read of a row.
     *
     * @param version the version returned
     * @param invokedNanos when the read began
     * @param returnedNanos when it ended
     * @param reader the name of the reading thread
     * @param origin a description of the database load that produced the value; empty if unknown
     */
    record Read(
            int row,
            RowVersion version,
            long invokedNanos,
            long returnedNanos,
            ReplicaLoad replica,
            int pod,
            String reader,
            String origin)
            implements Serializable {

        boolean fromReplica() {
            return replica != ReplicaLoad.NO;
        }
    }

    /**
     * The commit of a new version of one row.
     *
     * @param version the version written
     * @param invokedNanos when the commit began
     * @param endedNanos when the commit returned; {@link #NEVER} if its outcome is unknown
     * @param notifiedNanos when the writer had invalidated the cache; {@link #NEVER} if the writer died first
     */
    record Commit(int row, RowVersion version, long invokedNanos, long endedNanos, long notifiedNanos)
            implements Serializable {}

    /** What each pod read for a row at the end, and what the database had. */
    record FinalRowState(List<Read> reads, RowVersion stored) {}

    /** A call that ended with an exception. */
    record Failure(long atNanos, String reason, boolean isRead) implements Serializable {

        static Failure ofRead(long atNanos, String reason) {
            return new Failure(atNanos, reason, true);
        }

        static Failure ofWrite(long atNanos, String reason) {
            return new Failure(atNanos, reason, false);
        }
    }

    /** The latency that the cache added to a transaction. */
    record CommitOverhead(long fromNanos, long nanos) implements Serializable {}

    /** The running totals at one moment. */
    record Sample(long atNanos, long reads, CacheAdapter.Counts counts) {}

    /**
     * A period in which a Redis failover may have lost a cache invalidation that the writer has not resent yet.
     *
     * @param fromNanos earlier invalidations are not lost
     * @param toNanos by this time, all lost invalidations have been resent
     */
    record InvalidationGap(long fromNanos, long toNanos) implements Serializable {}

    CacheHistory {
        reads = List.copyOf(reads);
        commits = List.copyOf(commits);
        finalStates = Map.copyOf(finalStates);
        failures = List.copyOf(failures);
        overheads = List.copyOf(overheads);
        samples = List.copyOf(samples);
        invalidationGaps = List.copyOf(invalidationGaps);
    }
}
