package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.Anomaly;
import dev.lockstep.drill.FaultKind;
import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.Finding;
import dev.lockstep.drill.Violation;
import dev.lockstep.drill.internal.report.Words;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/**
 * Checks that a client without a primary answers the reads that its replicas can answer within the promises. A pure function.
 *
 * <p>No read has a time limit. It is judged if the replicas passed a steady series of checks after it began, and is a violation if
 * it failed, or had not returned by their last check of the outage. A machine that stalls breaks the series, and so judges fewer reads.
 * A wrong value needs no series.
 */
final class AvailabilityChecker {

    private static final int MIN_SERIES_CHECKS = 10;

    /** Three socket timeouts. A client needs one to notice a silent primary. */
    private static final long MIN_SERIES_NANOS = 750_000_000;

    /** After a longer gap between checks, the client may rightly have taken a replica for silent. */
    private static final long MAX_GAP_NANOS = 200_000_000;

    /** The faults that take the primary away at once, and leave its replicas alone. */
    static final Set<FaultKind> OUTAGES =
            Set.of(FaultKind.KILL_PRIMARY, FaultKind.FREEZE_PRIMARY, FaultKind.CUT_APP_PRIMARY);

    /** The faults that may overlap an outage. Any other could hide a replica or another primary from the client, or move the keys. */
    static final Set<FaultKind> HARMLESS = Set.of(
            FaultKind.PAUSE_APP, FaultKind.KILL_SENTINEL, FaultKind.PAUSE_SENTINEL, FaultKind.SLOW_PRIMARY_REPLICA);

    private AvailabilityChecker() {}

    /** Returns no finding if no read could be judged. */
    static List<Finding> check(List<ProbedOutage> outages, List<FaultWindow> faults) {
        long judged = 0;
        List<Violation> violations = new ArrayList<>();
        for (ProbedOutage outage : outages) {
            long end = undisturbedUntil(outage, faults);
            List<Long> checks =
                    outage.replicaChecks().stream().filter(at -> at < end).toList();
            for (ProbedOutage.Read read : outage.reads()) {
                List<Long> later =
                        checks.stream().filter(at -> at > read.invoked()).toList();
                if (!hasSteadySeries(later) && !(read.wrongValue() && read.returned() < end)) {
                    continue;
                }
                judged++;
                if (read.failure() != null || read.returned() > checks.get(checks.size() - 1)) {
                    violations.add(violation(read, later.size()));
                }
            }
        }
        return judged == 0 ? List.of() : List.of(new Finding(Anomaly.READ_NOT_ANSWERED, judged, violations));
    }

    /** When the outage's fault was healed, or one began that is not harmless. */
    private static long undisturbedUntil(ProbedOutage outage, List<FaultWindow> faults) {
        long end = Long.MAX_VALUE;
        for (FaultWindow fault : faults) {
            if (fault.settledNanos() >= outage.fromNanos() && !HARMLESS.contains(fault.kind())) {
                boolean isCause = OUTAGES.contains(fault.kind())
                        && fault.shard() == outage.shard()
                        && fault.fromNanos() <= outage.fromNanos();
                end = Math.min(end, isCause ? fault.healedNanos() : fault.fromNanos());
            }
        }
        return end;
    }

    private static boolean hasSteadySeries(List<Long> checks) {
        int first = 0;
        for (int i = 1; i < checks.size(); i++) {
            if (checks.get(i) - checks.get(i - 1) > MAX_GAP_NANOS) {
                first = i;
            } else if (i - first >= MIN_SERIES_CHECKS && checks.get(i) - checks.get(first) >= MIN_SERIES_NANOS) {
                return true;
            }
        }
        return false;
    }

    private static Violation violation(ProbedOutage.Read read, int checks) {
        String outcome = read.failure() == null ? "returned only" : "ended with " + read.failure();
        return new Violation(
                Anomaly.READ_NOT_ANSWERED,
                read.invoked(),
                "A read " + read.what() + " began at " + Words.at(read.invoked()) + " and " + outcome + " at "
                        + Words.at(read.returned()) + ", although each replica was fresh enough, and answered " + checks
                        + " later reads");
    }
}
