package dev.lockstep.drill;

import java.util.List;
import java.util.Map;

/**
 * All that happened to one cache and its rows. Times are nanoseconds since the first call.
 *
 * @param rest what each row said when everybody had been quiet for a moment; without those that could not be read
 * @param parts how long the cache held up each transaction
 * @param samples how many reads there were until when, and how many of them Redis answered
 */
record CacheHistory(
        List<Read> reads,
        List<Commit> commits,
        Map<Integer, AtRest> rest,
        List<Failure> failures,
        List<Part> parts,
        List<Sample> samples) {

    /** That it never came to this. */
    static final long NEVER = Long.MAX_VALUE;

    /**
     * What a reader got for a row.
     *
     * @param fromReplica whether this very call loaded it from a replica of the database
     */
    record Read(int row, Version seen, long invoked, long returned, boolean fromReplica) {}

    /**
     * A new version of one row.
     *
     * @param ended when the commit had returned; {@link #NEVER} if nobody knows whether it did
     * @param told when the cache had been told of it; {@link #NEVER} if its writer died before
     */
    record Commit(int row, Version made, long invoked, long ended, long told) {}

    /** What the cache said at the end, and the database. */
    record AtRest(Version cached, Version stored) {}

    /** A call that ended with an exception. */
    record Failure(long at, String what, boolean isRead) {}

    /** How long the cache held up a transaction. */
    record Part(long from, long nanos) {}

    /** What was counted until a moment. */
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
