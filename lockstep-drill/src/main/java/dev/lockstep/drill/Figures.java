package dev.lockstep.drill;

import java.util.Map;

/**
 * The statistics of one client in a drill, whatever its verdict. Times are in nanoseconds.
 *
 * <p>A <em>durable write</em> waits for replicas, and throws if too few confirm it in time, although the primary has executed it.
 * {@link #failed()} includes these unconfirmed writes, and {@link #callsFailed()} excludes them.
 *
 * @param calls all calls, failed ones included
 * @param failures the number of calls that threw an exception, by reason
 * @param unknownOutcomes failed calls that may have been applied
 * @param acknowledged successful INCR and RPUSH calls
 * @param lost acknowledged INCR and RPUSH calls that were missing from the primary at the end
 * @param falseLossReports writes that the application was told were lost, but that are still there. Computed
 *     for each key as the excess of reported over actual losses of INCR and RPUSH calls
 * @param readsByReplica reads served by a replica; -1 if they were not counted
 * @param reportedRollbacks how often the client told a session that data which the session had seen was lost
 * @param writes the latency and the longest stall of writes
 * @param reads the latency and the longest stall of reads
 * @param unconfirmed unconfirmed durable writes, which are also counted in {@code failures}; -1 if the client makes no durable writes
 */
public record Figures(
        long calls,
        Map<String, Long> failures,
        long unknownOutcomes,
        long acknowledged,
        long lost,
        long falseLossReports,
        long readsByReplica,
        long reportedRollbacks,
        Times writes,
        Times reads,
        long unconfirmed) {

    /**
     * Call latencies in nanoseconds, excluding any time in which a fault froze the application. The median and p99 cover successful calls.
     * They exclude durable writes and near-cache reads, so that they are comparable with plain Lettuce, which has neither.
     *
     * @param longest the longest call, failed ones included
     * @param stall the longest time in which no call of any thread succeeded
     */
    public record Times(long median, long p99, long longest, long stall) {}

    public Figures {
        failures = Map.copyOf(failures);
    }

    /** The total of {@link #failures()}: all calls that threw an exception, including unconfirmed durable writes. */
    public long failed() {
        return failures.values().stream().mapToLong(Long::longValue).sum();
    }

    /** The calls that threw an exception, excluding unconfirmed durable writes. Reports show this number as "calls failed". */
    public long callsFailed() {
        return failed() - Math.max(0, unconfirmed);
    }
}
