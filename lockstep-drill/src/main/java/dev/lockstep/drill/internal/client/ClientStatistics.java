package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.Figures;
import dev.lockstep.drill.Finding;
import dev.lockstep.drill.Throughput;
import dev.lockstep.drill.internal.report.CallBuckets;
import dev.lockstep.drill.internal.report.CallBuckets.Series;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;

/** Computes the report's counts, latencies and throughput from the client calls that a drill has recorded. Pure functions. */
final class ClientStatistics {

    private ClientStatistics() {}

    static Figures figures(ClientHistory history, long lengthNanos, long readsByReplica) {
        Map<String, Long> failures = new TreeMap<>();
        long unknown = 0;
        long unconfirmed = 0;
        for (RecordedCall call : history.calls()) {
            if (!call.ok()) {
                failures.merge(call.outcome().failure(), 1L, Long::sum);
                unknown += isUnknown(call) ? 1 : 0;
                unconfirmed += isUnconfirmed(call) ? 1 : 0;
            }
        }
        long acknowledged = 0;
        long lost = 0;
        long falseLossReports = 0;
        for (AcknowledgedWrites writes : AcknowledgedWrites.of(history)) {
            int lostOfKey = writes.lost().size();
            acknowledged += writes.count();
            lost += lostOfKey;
            falseLossReports += Math.max(0, history.reportedLossCount(writes.key()) - lostOfKey);
        }
        return new Figures(
                history.calls().size(),
                failures,
                unknown,
                acknowledged,
                lost,
                falseLossReports,
                readsByReplica,
                history.rollbacks().size(),
                latencies(history, lengthNanos, op -> !op.isRead()),
                latencies(history, lengthNanos, Op::isRead),
                history.reports().reportsUnconfirmed() ? unconfirmed : -1);
    }

    private static boolean isUnconfirmed(RecordedCall call) {
        return call.outcome().kind() == CallOutcome.Kind.UNCONFIRMED;
    }

    /**
     * Whether the call is a write that may or may not have been executed. This excludes a durable write that a failover undid, which is
     * known to have been executed.
     */
    private static boolean isUnknown(RecordedCall call) {
        return call.outcome().kind() == CallOutcome.Kind.UNKNOWN
                && !call.op().isRead()
                && !call.outcome().failure().equals(LockstepAdapter.NOT_DURABLE);
    }

    /**
     * Computes the median, p99, longest call, and longest time without a success. Time in which a fault froze the application is excluded.
     *
     * <p>The percentiles omit durable writes and near-cache reads, which plain Lettuce lacks. The longest call is measured from
     * {@code beganNanos}, so it includes any wait to transfer the session before the command was issued.
     */
    private static Figures.Times latencies(ClientHistory history, long lengthNanos, Predicate<Op> opFilter) {
        List<RecordedCall> calls = history.callsByReturn().stream()
                .filter(call -> opFilter.test(call.op()))
                .toList();
        ApplicationPauses pauses = history.pauses();
        long maxLatencyNanos = calls.stream()
                .mapToLong(call -> pauses.runningNanosBetween(call.beganNanos(), call.returnedNanos()))
                .max()
                .orElse(0);
        long[] sortedLatenciesNanos = calls.stream()
                .filter(call -> call.ok() && call.op().isComparable())
                .mapToLong(call -> pauses.runningNanosBetween(call.invokedNanos(), call.returnedNanos()))
                .sorted()
                .toArray();
        long maxStallNanos = 0;
        long lastSuccessNanos = 0;
        for (RecordedCall call : calls) {
            if (call.ok()) {
                maxStallNanos =
                        Math.max(maxStallNanos, pauses.runningNanosBetween(lastSuccessNanos, call.returnedNanos()));
                lastSuccessNanos = call.returnedNanos();
            }
        }
        maxStallNanos = Math.max(maxStallNanos, pauses.runningNanosBetween(lastSuccessNanos, lengthNanos));
        return sortedLatenciesNanos.length == 0
                ? new Figures.Times(0, 0, maxLatencyNanos, maxStallNanos)
                : new Figures.Times(
                        sortedLatenciesNanos[sortedLatenciesNanos.length / 2],
                        sortedLatenciesNanos[(int) (sortedLatenciesNanos.length * 0.99)],
                        maxLatencyNanos,
                        maxStallNanos);
    }

    static Throughput throughput(ClientHistory history, List<Finding> findings, long lengthNanos) {
        CallBuckets buckets = new CallBuckets(lengthNanos);
        for (RecordedCall call : history.calls()) {
            Series successSeries = call.op().isRead() ? Series.READS : Series.WRITES;
            buckets.increment(call.ok() ? successSeries : Series.FAILED, call.returnedNanos());
            if (isUnconfirmed(call)) {
                buckets.increment(Series.UNCONFIRMED, call.returnedNanos());
            }
        }
        for (Finding finding : findings) {
            finding.violations().forEach(violation -> buckets.increment(Series.VIOLATIONS, violation.atNanos()));
        }
        return buckets.throughput();
    }
}
