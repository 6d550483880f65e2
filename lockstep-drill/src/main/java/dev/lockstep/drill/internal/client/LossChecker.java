package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.Anomaly;
import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.Finding;
import dev.lockstep.drill.Violation;
import dev.lockstep.drill.internal.faults.FaultTable;
import dev.lockstep.drill.internal.faults.FaultTable.Trait;
import dev.lockstep.drill.internal.faults.PrimaryChange;
import dev.lockstep.drill.internal.report.Formats;
import dev.lockstep.topology.Promise;
import dev.lockstep.topology.internal.Plural;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Checks the calls recorded in a drill for acknowledged writes that were lost. Losses show in the final values of lists and counters,
 * because each element is pushed once and each counter has one caller. The rules are:
 *
 * <ul>
 *   <li>A write that all replicas confirmed must survive, unless a fault emptied the primary.
 *   <li>The same holds for a write that one replica confirmed, provided that no fault affected a replica. The most advanced replica then
 *       takes over.
 *   <li>For each key, the client must report at least as many writes as were lost. One report that a shard was emptied covers all its keys.
 *       A client that does not guarantee loss reports may omit the losses that a failover explains.
 *   <li>The client may report too many writes only if there was a failover, which may have lost just part of a batch.
 * </ul>
 */
record LossChecker(List<FaultWindow> faults) implements Checker {

    @Override
    public List<Finding> check(ClientHistory history) {
        List<Violation> confirmedLosses = new ArrayList<>();
        List<Violation> unreportedLosses = new ArrayList<>();
        List<Violation> falseReports = new ArrayList<>();
        LossWindows lossWindows = new LossWindows(history);
        boolean reportsLosses = history.guarantees(Promise.LOSSES_REPORTED);
        Predicate<RecordedCall> needsNoReport = write ->
                history.wasShardReportedEmptied(write) || (!reportsLosses && lossWindows.mayBeLostInFailover(write));
        long confirmedCount = 0;
        long acknowledgedCount = 0;
        for (AcknowledgedWrites writes : AcknowledgedWrites.of(history)) {
            Key key = writes.key();
            List<RecordedCall> lost = writes.lost();
            for (RecordedCall write : lost) {
                if ((write.op() == Op.APPEND_DURABLE || (write.op() == Op.APPEND_TO_ONE && mustSurvive(history, write)))
                        && faults.stream().noneMatch(fault -> history.mayBeEmptiedBy(fault, write))) {
                    String confirmedBy = write.op() == Op.APPEND_DURABLE ? "all replicas" : "one replica";
                    confirmedLosses.add(new Violation(
                            Anomaly.CONFIRMED_WRITE_LOST,
                            write.returnedNanos(),
                            "RPUSH of element " + write.value() + " was confirmed by " + confirmedBy + " at "
                                    + Formats.timestamp(write.returnedNanos()) + ", but the element is missing from"
                                    + " list '" + key.name() + "'"));
                }
            }
            long reportedCount = history.reportedLossCount(key);
            if (reportedCount < requiredReportCount(writes, needsNoReport)) {
                unreportedLosses.add(new Violation(
                        Anomaly.LOSS_NOT_REPORTED,
                        lost.getLast().returnedNanos(),
                        "Key '" + key.name() + "' lost " + Plural.of(lost.size(), "acknowledged write")
                                + ", of which the client reported " + reportedCount
                                + (reportsLosses ? "" : ". Failovers do not explain all of the losses")));
            }
            if (reportedCount > lost.size() && history.primaryChanges().isEmpty()) {
                // A false report belongs to no single call, so its time is given as 0.
                falseReports.add(new Violation(
                        Anomaly.LOSS_MADE_UP,
                        0,
                        "The client reported " + Plural.of(reportedCount, "write") + " to key '" + key.name()
                                + "' as lost, but no failover occurred and the final check found " + lost.size()
                                + " missing"));
            }
            acknowledgedCount += writes.count();
            confirmedCount += writes.all()
                    .filter(write -> write.op() == Op.APPEND_DURABLE || write.op() == Op.APPEND_TO_ONE)
                    .count();
        }
        return List.of(
                new Finding(Anomaly.CONFIRMED_WRITE_LOST, confirmedCount, confirmedLosses),
                new Finding(Anomaly.LOSS_NOT_REPORTED, acknowledgedCount, unreportedLosses),
                new Finding(Anomaly.LOSS_MADE_UP, acknowledgedCount, falseReports));
    }

    /** How many of the lost writes the client must have reported. For a counter, it is unknown which writes are the lost ones. */
    private static long requiredReportCount(AcknowledgedWrites writes, Predicate<RecordedCall> needsNoReport) {
        if (writes.isList()) {
            return writes.lost().stream().filter(needsNoReport.negate()).count();
        }
        return writes.lost().size() - writes.all().filter(needsNoReport).count();
    }

    /** Whether no fault affected a replica of the write's shard between the write and the end of the next change of primary. */
    private boolean mustSurvive(ClientHistory history, RecordedCall write) {
        Optional<PrimaryChange> nextChange = history.primaryChanges().stream()
                .filter(change -> change.latestNanos() >= write.invokedNanos()
                        && history.mayOwn(change.shard(), write, change.latestNanos()))
                .findFirst();
        long untilNanos = nextChange.map(PrimaryChange::latestNanos).orElse(Long.MAX_VALUE);
        return faults.stream()
                .noneMatch(fault -> !FaultTable.of(fault.kind()).has(Trait.SPARES_REPLICAS)
                        && fault.fromNanos() <= untilNanos
                        && fault.settledNanos() >= write.invokedNanos()
                        && history.mayOwn(fault.shard(), write, untilNanos));
    }
}
