package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.FaultKind;
import dev.lockstep.drill.FaultWindow;
import java.util.List;

/**
 * The times in which the application was frozen, so that checkers can count only the time in which it ran.
 *
 * @param windows in their order; they do not overlap
 */
record ApplicationPauses(List<FaultWindow> windows) {

    /** Selects the pauses from a drill's faults, which must be sorted by start time. */
    static ApplicationPauses fromFaults(List<FaultWindow> faults) {
        return new ApplicationPauses(faults.stream()
                .filter(fault -> fault.kind() == FaultKind.PAUSE_APP)
                .toList());
    }

    /** How long the application ran between two moments. */
    long runningNanosBetween(long fromNanos, long toNanos) {
        long runningNanos = toNanos - fromNanos;
        for (FaultWindow pause : windows) {
            runningNanos -=
                    Math.max(0, Math.min(toNanos, pause.healedNanos()) - Math.max(fromNanos, pause.fromNanos()));
        }
        return runningNanos;
    }

    /** The time at which the application has run for {@code runningNanos} since {@code fromNanos}. */
    long nanosAfterRunningFor(long fromNanos, long runningNanos) {
        long toNanos = fromNanos + runningNanos;
        for (FaultWindow pause : windows) {
            if (pause.fromNanos() < toNanos && pause.healedNanos() > fromNanos) {
                toNanos += pause.healedNanos() - Math.max(fromNanos, pause.fromNanos());
            }
        }
        return toNanos;
    }
}
