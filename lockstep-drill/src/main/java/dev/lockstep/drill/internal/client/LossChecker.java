package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.Anomaly;
import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.Figures;
import dev.lockstep.drill.Finding;
import dev.lockstep.drill.Violation;
import dev.lockstep.drill.internal.faults.FaultTable;
import dev.lockstep.drill.internal.faults.FaultTable.Trait;
import dev.lockstep.drill.internal.faults.Placement;
import dev.lockstep.drill.internal.faults.PrimaryChange;
import dev.lockstep.drill.internal.report.Words;
import dev.lockstep.topology.Promise;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Checks that writes which replicas confirmed survive, and that the client reported every other acknowledged write that is gone.
 *
 * <p>A write that all replicas confirmed must survive every fault except one that empties the primary. A write that one replica
 * confirmed must survive if the primary's fault spared all replicas, because the most advanced replica then takes over.
 *
 * <p>Lists and counters show losses: each element is pushed once, and each counter has one caller. Registers are overwritten, so they
 * show none. A client reports an emptied shard as a whole, and other losses by key. For each key, it must report as many writes as are
 * gone. It may report more if a failover cut through a batch ({@link Figures#toldThere}), but never without a failover.
 *
 * <p>A client that has said that it cannot report losses need not report those of a failover. Any other loss still counts.
 */
final class LossChecker implements Checker {
    private final List<FaultWindow> faults;

    LossChecker(List<FaultWindow> faults) {
        this.faults = List.copyOf(faults);
    }

    @Override
    public List<Finding> check(ClientHistory history) {
        List<Violation> broken = new ArrayList<>();
        List<Violation> unreported = new ArrayList<>();
        List<Violation> madeUp = new ArrayList<>();
        LossWindows losses = new LossWindows(history);
        boolean reports = history.claims(Promise.LOSSES_REPORTED);
        Predicate<RecordedCall> excused =
                write -> history.reportedEmptied(write) || (!reports && losses.fellIntoFailover(write));
        long confirmed = 0;
        long acknowledged = 0;
        for (Acknowledged writes : Acknowledged.of(history)) {
            Key key = writes.key();
            List<RecordedCall> gone = writes.gone();
            for (RecordedCall write : gone) {
                if ((write.op() == Op.APPEND_DURABLE || (write.op() == Op.APPEND_TO_ONE && mustSurvive(history, write)))
                        && faults.stream().noneMatch(fault -> history.mayBeEmptiedBy(fault, write))) {
                    String whom = write.op() == Op.APPEND_DURABLE ? "all replicas" : "one replica";
                    broken.add(new Violation(
                            Anomaly.CONFIRMED_WRITE_LOST,
                            write.returned(),
                            "Element " + write.value() + " was confirmed by " + whom + " at "
                                    + Words.at(write.returned()) + " and is not in " + key.name()));
                }
            }
            long reported = history.reportedLost(key);
            if (reported < mustReport(writes, excused)) {
                unreported.add(new Violation(
                        Anomaly.LOSS_NOT_REPORTED,
                        gone.get(gone.size() - 1).returned(),
                        "Of " + key.name() + " " + gone.size() + " acknowledged writes are gone, and " + reported
                                + " were reported as lost" + (reports ? "" : "; no failover can have lost them all")));
            }
            if (reported > gone.size() && history.changes().isEmpty()) {
                madeUp.add(new Violation(
                        Anomaly.LOSS_MADE_UP,
                        0,
                        "Of " + key.name() + " " + reported + " writes were reported as lost, and " + gone.size()
                                + " are gone, while no primary was replaced"));
            }
            acknowledged += writes.count();
            confirmed += writes.all()
                    .filter(write -> write.op() == Op.APPEND_DURABLE || write.op() == Op.APPEND_TO_ONE)
                    .count();
        }
        return List.of(
                new Finding(Anomaly.CONFIRMED_WRITE_LOST, confirmed, broken),
                new Finding(Anomaly.LOSS_NOT_REPORTED, acknowledged, unreported),
                new Finding(Anomaly.LOSS_MADE_UP, acknowledged, madeUp));
    }

    /** How many of the lost writes the client must have reported. For a counter, it is unknown which writes are the lost ones. */
    private static long mustReport(Acknowledged writes, Predicate<RecordedCall> excused) {
        if (writes.isList()) {
            return writes.gone().stream().filter(excused.negate()).count();
        }
        return writes.gone().size() - writes.all().filter(excused).count();
    }

    /** Whether no replica of its shard was struck between the write and the end of the next change of its primary. */
    private boolean mustSurvive(ClientHistory history, RecordedCall write) {
        int slot = history.key(write).slot();
        Placement placement = history.placement();
        Optional<PrimaryChange> next = history.changes().stream()
                .filter(change -> change.after() >= write.invoked()
                        && placement.mayHold(change.shard(), slot, write.invoked(), change.after()))
                .findFirst();
        long until = next.map(PrimaryChange::after).orElse(Long.MAX_VALUE);
        return faults.stream()
                .noneMatch(fault -> !FaultTable.of(fault.kind()).has(Trait.SPARES_REPLICAS)
                        && fault.fromNanos() <= until
                        && fault.settledNanos() >= write.invoked()
                        && placement.mayHold(fault.shard(), slot, write.invoked(), until));
    }
}
