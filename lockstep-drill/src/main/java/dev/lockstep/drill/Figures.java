package dev.lockstep.drill;

import java.util.Map;

/**
 * The statistics of one client in a drill, whatever its verdict. Times are in nanoseconds.
 *
 * @param calls all calls, failed ones included
 * @param failures calls that ended with an exception, by reason
 * @param unknownOutcomes failed calls that may have been applied
 * @param acknowledged successful INCR and RPUSH calls
 * @param lost how many of those were missing from the primary after the last call
 * @param toldThere false loss reports: how many more INCR and RPUSH calls the client reported as lost than were lost, summed by key
 * @param readsByReplica reads served by a replica; -1 if they were not counted
 * @param told the number of rollbacks (losses of data that a session had seen) that the client reported
 * @param writes the latency and the longest stall of writes
 * @param reads the latency and the longest stall of reads
 * @param unconfirmed durable writes that were executed, but ended with an exception because too few replicas held them yet; -1 if the
 *     client makes no durable writes. They are included in {@code failures}
 */
public record Figures(
        long calls,
        Map<String, Long> failures,
        long unknownOutcomes,
        long acknowledged,
        long lost,
        long toldThere,
        long readsByReplica,
        long told,
        Times writes,
        Times reads,
        long unconfirmed) {

    /**
     * Times of successful calls. The time in which a fault froze the application does not count. For a client, the median and p99
     * leave out durable writes and reads of a near cache, which a control does not have.
     *
     * @param longest the longest call, failed ones included
     * @param stall the longest time in which no call of any thread succeeded
     */
    public record Times(long median, long p99, long longest, long stall) {}

    public Figures {
        failures = Map.copyOf(failures);
    }

    /** For a client that makes no durable writes. */
    public Figures(
            long calls,
            Map<String, Long> failures,
            long unknownOutcomes,
            long acknowledged,
            long lost,
            long toldThere,
            long readsByReplica,
            long told,
            Times writes,
            Times reads) {
        this(calls, failures, unknownOutcomes, acknowledged, lost, toldThere, readsByReplica, told, writes, reads, -1);
    }

    /** Calls that ended with an exception. */
    public long failed() {
        return failures.values().stream().mapToLong(Long::longValue).sum();
    }

    /** The failed calls, without durable writes that were only unconfirmed. */
    public long callsFailed() {
        return failed() - Math.max(0, unconfirmed);
    }
}
