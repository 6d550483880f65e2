package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.Anomaly;
import dev.lockstep.drill.FaultKind;
import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.Finding;
import dev.lockstep.drill.Violation;
import dev.lockstep.drill.internal.report.Formats;
import dev.lockstep.topology.internal.Plural;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/**
 * Checks that, while a shard has no primary, the client still serves the reads for which its replicas are fresh enough. A pure function.
 *
 * <p>A fixed time limit for reads would fail on a stalled machine. Instead, the drill checks the replicas repeatedly over separate
 * connections. A <em>steady series</em> is a long enough run of successful checks without a large gap; it shows that the client had time to
 * serve a read.
 *
 * <p>A read is evaluated only if a steady series followed its start, or if it returned a wrong value. An evaluated read is a violation if
 * it failed, returned a wrong value, or had not returned by the last check of the outage.
 */
final class AvailabilityChecker {

    private static final int MIN_SERIES_CHECKS = 10;

    /** Three socket timeouts. A client needs one to notice a silent primary. */
    private static final long MIN_SERIES_NANOS = 750_000_000;

    /** After a longer gap between checks, the client may rightly have considered a replica unresponsive. */
    private static final long MAX_GAP_NANOS = 200_000_000;

    /** The faults that take the primary away at once, and leave its replicas alone. */
    static final Set<FaultKind> OUTAGE_FAULTS =
            Set.of(FaultKind.KILL_PRIMARY, FaultKind.FREEZE_PRIMARY, FaultKind.CUT_APP_PRIMARY);

    /** The faults that may overlap an outage. Any other could hide a replica or another primary from the client, or move the keys. */
    static final Set<FaultKind> HARMLESS_FAULTS = Set.of(
            FaultKind.PAUSE_APP, FaultKind.KILL_SENTINEL, FaultKind.PAUSE_SENTINEL, FaultKind.SLOW_PRIMARY_REPLICA);

    private AvailabilityChecker() {}

    /**
     * Evaluates the reads recorded during each outage (a period in which a shard had no reachable primary). Returns one finding with all
     * violations, or an empty list if no read could be evaluated.
     */
    static List<Finding> check(List<ProbedOutage> outages, List<FaultWindow> faults) {
        long checkedCount = 0;
        List<Violation> violations = new ArrayList<>();
        for (ProbedOutage outage : outages) {
            long endNanos = undisturbedUntilNanos(outage, faults);
            List<Long> checkTimesNanos = outage.replicaCheckTimesNanos().stream()
                    .filter(atNanos -> atNanos < endNanos)
                    .toList();
            for (ProbedOutage.Read read : outage.reads()) {
                List<Long> laterChecksNanos = checkTimesNanos.stream()
                        .filter(atNanos -> atNanos > read.invokedNanos())
                        .toList();
                if (!hasSteadySeries(laterChecksNanos) && !(read.wrongValue() && read.returnedNanos() < endNanos)) {
                    continue;
                }
                checkedCount++;
                if (read.failure() != null || read.returnedNanos() > checkTimesNanos.getLast()) {
                    violations.add(violation(read, laterChecksNanos.size()));
                }
            }
        }
        return checkedCount == 0
                ? List.of()
                : List.of(new Finding(Anomaly.READ_NOT_ANSWERED, checkedCount, violations));
    }

    /**
     * The end of the period to evaluate: when the fault that caused the outage was healed, or when another fault outside
     * {@link #HARMLESS_FAULTS} began, whichever is earlier.
     */
    private static long undisturbedUntilNanos(ProbedOutage outage, List<FaultWindow> faults) {
        long endNanos = Long.MAX_VALUE;
        for (FaultWindow fault : faults) {
            if (fault.settledNanos() >= outage.fromNanos() && !HARMLESS_FAULTS.contains(fault.kind())) {
                boolean isCause = OUTAGE_FAULTS.contains(fault.kind())
                        && fault.shard() == outage.shard()
                        && fault.fromNanos() <= outage.fromNanos();
                endNanos = Math.min(endNanos, isCause ? fault.healedNanos() : fault.fromNanos());
            }
        }
        return endNanos;
    }

    private static boolean hasSteadySeries(List<Long> checkTimesNanos) {
        int seriesStart = 0;
        for (int i = 1; i < checkTimesNanos.size(); i++) {
            if (checkTimesNanos.get(i) - checkTimesNanos.get(i - 1) > MAX_GAP_NANOS) {
                seriesStart = i;
            } else if (i - seriesStart >= MIN_SERIES_CHECKS
                    && checkTimesNanos.get(i) - checkTimesNanos.get(seriesStart) >= MIN_SERIES_NANOS) {
                return true;
            }
        }
        return false;
    }

    private static Violation violation(ProbedOutage.Read read, int checkCount) {
        String outcome = read.failure() == null ? "did not return until " : "failed (" + read.failure() + ")";
        return new Violation(
                Anomaly.READ_NOT_ANSWERED,
                read.invokedNanos(),
                "A read " + read.description() + " started at " + Formats.timestamp(read.invokedNanos()) + " and "
                        + outcome + (read.failure() == null ? "" : " at ")
                        + Formats.timestamp(read.returnedNanos())
                        + ". A replica should have served it: every replica was sufficiently up to date and responded to "
                        + Plural.of(checkCount, "later read"));
    }
}
