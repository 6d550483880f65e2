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
import java.util.function.ToLongFunction;

/** Figures and throughput of a history. Pure functions. */
final class Measurement {

    private Measurement() {}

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
        List<Acknowledged> writes = Acknowledged.of(history);
        return new Figures(
                history.calls().size(),
                failures,
                unknown,
                writes.stream().mapToLong(Acknowledged::count).sum(),
                writes.stream().mapToLong(its -> its.gone().size()).sum(),
                writes.stream()
                        .mapToLong(its -> Math.max(
                                0, history.reportedLost(its.key()) - its.gone().size()))
                        .sum(),
                readsByReplica,
                history.rollbacks().size(),
                times(history, lengthNanos, op -> !op.isRead()),
                times(history, lengthNanos, Op::isRead),
                history.reports().unconfirmed() ? unconfirmed : -1);
    }

    private static boolean isUnconfirmed(RecordedCall call) {
        return call.outcome().kind() == CallOutcome.Kind.UNCONFIRMED;
    }

    /** A write that a failover undid before replicas held it is known to have been executed, so it does not count. */
    private static boolean isUnknown(RecordedCall call) {
        return call.outcome().kind() == CallOutcome.Kind.UNKNOWN
                && !call.op().isRead()
                && !call.outcome().failure().equals(LockstepSubject.NOT_DURABLE);
    }

    private static Figures.Times times(ClientHistory history, long lengthNanos, Predicate<Op> which) {
        List<RecordedCall> calls = history.callsByReturn().stream()
                .filter(call -> which.test(call.op()))
                .toList();
        ApplicationPauses pauses = history.pauses();
        ToLongFunction<RecordedCall> nanos = call -> pauses.ranBetween(call.invoked(), call.returned());
        long longest = calls.stream()
                .mapToLong(call -> pauses.ranBetween(call.began(), call.returned()))
                .max()
                .orElse(0);
        long[] took = calls.stream()
                .filter(call -> call.ok() && call.op().isComparable())
                .mapToLong(nanos)
                .sorted()
                .toArray();
        long stall = 0;
        long last = 0;
        for (RecordedCall call : calls) {
            if (call.ok()) {
                stall = Math.max(stall, pauses.ranBetween(last, call.returned()));
                last = call.returned();
            }
        }
        stall = Math.max(stall, pauses.ranBetween(last, lengthNanos));
        return took.length == 0
                ? new Figures.Times(0, 0, longest, stall)
                : new Figures.Times(took[took.length / 2], took[(int) (took.length * 0.99)], longest, stall);
    }

    static Throughput throughput(ClientHistory history, List<Finding> findings, long lengthNanos) {
        CallBuckets buckets = new CallBuckets(lengthNanos);
        for (RecordedCall call : history.calls()) {
            Series succeeded = call.op().isRead() ? Series.READS : Series.WRITES;
            buckets.count(call.ok() ? succeeded : Series.FAILED, call.returned());
            if (isUnconfirmed(call)) {
                buckets.count(Series.UNCONFIRMED, call.returned());
            }
        }
        for (Finding finding : findings) {
            finding.violations().forEach(violation -> buckets.count(Series.VIOLATIONS, violation.atNanos()));
        }
        return buckets.throughput();
    }
}
