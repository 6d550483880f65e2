package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.Anomaly;
import dev.lockstep.drill.FaultKind;
import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.Finding;
import dev.lockstep.drill.Violation;
import dev.lockstep.drill.internal.report.Formats;
import java.util.ArrayList;
import java.util.List;

/**
 * Checks that a switchover loses no acknowledged write, durable or not. It checks the list appends that returned while the shard had no
 * other fault. A pause of the application does not count as such a fault.
 */
record SwitchoverChecker(List<FaultWindow> faults) implements Checker {

    /** Returns no finding if no switchover could be judged. */
    @Override
    public List<Finding> check(ClientHistory history) {
        List<FaultWindow> switchovers = faults.stream()
                .filter(fault -> fault.kind() == FaultKind.SWITCHOVER && overlapsNoOtherFault(fault))
                .toList();
        if (switchovers.isEmpty()) {
            return List.of();
        }
        List<AcknowledgedWrites> lists = AcknowledgedWrites.of(history).stream()
                .filter(AcknowledgedWrites::isList)
                .toList();
        long checkedCount = 0;
        List<Violation> violations = new ArrayList<>();
        for (FaultWindow switchover : switchovers) {
            for (AcknowledgedWrites appends : lists) {
                List<RecordedCall> lost = appendsDuring(switchover, appends.lost(), history).stream()
                        .filter(append -> faults.stream().noneMatch(fault -> history.mayBeEmptiedBy(fault, append)))
                        .toList();
                checkedCount += lost.size()
                        + appendsDuring(switchover, appends.survived(), history).size();
                lost.forEach(append -> violations.add(violation(append, switchover, appends.key())));
            }
        }
        return checkedCount == 0
                ? List.of()
                : List.of(new Finding(Anomaly.LOST_IN_SWITCHOVER, checkedCount, violations));
    }

    /**
     * Selects the appends that certainly went to the switchover's shard, and either returned during the switchover or were delayed past its
     * end because the application was frozen.
     */
    private static List<RecordedCall> appendsDuring(
            FaultWindow switchover, List<RecordedCall> appends, ClientHistory history) {
        return appends.stream()
                .filter(append -> append.returnedNanos() >= switchover.fromNanos()
                        && (append.returnedNanos() <= switchover.healedNanos()
                                || wasFrozenDuring(switchover, append, history))
                        && history.certainlyOwns(switchover.shard(), append, switchover.settledNanos()))
                .toList();
    }

    /**
     * Whether the append overlapped an application pause that began before the switchover ended ({@code healedNanos}), and returned before
     * the deployment had recovered ({@code settledNanos}).
     */
    private static boolean wasFrozenDuring(FaultWindow switchover, RecordedCall append, ClientHistory history) {
        return append.returnedNanos() <= switchover.settledNanos()
                && history.pauses().windows().stream()
                        .anyMatch(pause -> pause.fromNanos() <= switchover.healedNanos()
                                && append.invokedNanos() < pause.healedNanos()
                                && append.returnedNanos() > pause.fromNanos());
    }

    private static Violation violation(RecordedCall append, FaultWindow switchover, Key key) {
        return new Violation(
                Anomaly.LOST_IN_SWITCHOVER,
                append.returnedNanos(),
                "RPUSH of element " + append.value() + " was acknowledged at "
                        + Formats.timestamp(append.returnedNanos())
                        + " during the switchover to " + switchover.target()
                        + ", but the element is missing from list '"
                        + key.name() + "'");
    }

    private boolean overlapsNoOtherFault(FaultWindow switchover) {
        return faults.stream()
                .noneMatch(other -> !other.equals(switchover)
                        && other.kind() != FaultKind.PAUSE_APP
                        && other.shard() == switchover.shard()
                        && other.fromNanos() <= switchover.settledNanos()
                        && other.settledNanos() >= switchover.fromNanos());
    }
}
