package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.Anomaly;
import dev.lockstep.drill.FaultKind;
import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.Finding;
import dev.lockstep.drill.Violation;
import dev.lockstep.drill.internal.report.Words;
import java.util.ArrayList;
import java.util.List;

/**
 * Checks that a switchover loses no acknowledged write, durable or not. It judges the appends that returned while the shard had no
 * other fault. A pause of the application is no fault of the shard.
 */
final class SwitchoverChecker implements Checker {
    private final List<FaultWindow> faults;

    SwitchoverChecker(List<FaultWindow> faults) {
        this.faults = List.copyOf(faults);
    }

    /** Returns no finding if no switchover could be judged. */
    @Override
    public List<Finding> check(ClientHistory history) {
        List<FaultWindow> planned = faults.stream()
                .filter(fault -> fault.kind() == FaultKind.SWITCHOVER && isAlone(fault))
                .toList();
        if (planned.isEmpty()) {
            return List.of();
        }
        List<Acknowledged> lists =
                Acknowledged.of(history).stream().filter(Acknowledged::isList).toList();
        long judged = 0;
        List<Violation> violations = new ArrayList<>();
        for (FaultWindow switchover : planned) {
            for (Acknowledged appends : lists) {
                List<RecordedCall> gone = within(switchover, appends.gone(), history).stream()
                        .filter(append -> faults.stream().noneMatch(it -> history.mayBeEmptiedBy(it, append)))
                        .toList();
                judged += gone.size()
                        + within(switchover, appends.there(), history).size();
                gone.forEach(append -> violations.add(violation(append, switchover, appends.key())));
            }
        }
        return judged == 0 ? List.of() : List.of(new Finding(Anomaly.LOST_IN_SWITCHOVER, judged, violations));
    }

    /** The appends that returned during the switchover, or would have but for a pause, and that certainly went to its shard. */
    private static List<RecordedCall> within(
            FaultWindow switchover, List<RecordedCall> appends, ClientHistory history) {
        return appends.stream()
                .filter(append -> append.returned() >= switchover.fromNanos()
                        && (append.returned() <= switchover.healedNanos() || wasFrozenIn(switchover, append, history))
                        && history.placement()
                                .surelyHolds(
                                        switchover.shard(),
                                        history.key(append).slot(),
                                        append.invoked(),
                                        switchover.settledNanos()))
                .toList();
    }

    private static boolean wasFrozenIn(FaultWindow switchover, RecordedCall append, ClientHistory history) {
        return append.returned() <= switchover.settledNanos()
                && history.pauses().windows().stream()
                        .anyMatch(pause -> pause.fromNanos() <= switchover.healedNanos()
                                && append.invoked() < pause.healedNanos()
                                && append.returned() > pause.fromNanos());
    }

    private static Violation violation(RecordedCall append, FaultWindow switchover, Key key) {
        return new Violation(
                Anomaly.LOST_IN_SWITCHOVER,
                append.returned(),
                "Element " + append.value() + " was acknowledged at " + Words.at(append.returned())
                        + ", in the switchover to " + switchover.target() + ", and is not in " + key.name());
    }

    private boolean isAlone(FaultWindow switchover) {
        return faults.stream()
                .noneMatch(other -> !other.equals(switchover)
                        && other.kind() != FaultKind.PAUSE_APP
                        && other.shard() == switchover.shard()
                        && other.fromNanos() <= switchover.settledNanos()
                        && other.settledNanos() >= switchover.fromNanos());
    }
}
