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

    /** @param faults in the order of their start */
    static ApplicationPauses among(List<FaultWindow> faults) {
        return new ApplicationPauses(faults.stream()
                .filter(fault -> fault.kind() == FaultKind.PAUSE_APP)
                .toList());
    }

    /** How long the application ran between two moments. */
    long ranBetween(long from, long to) {
        long ran = to - from;
        for (FaultWindow pause : windows) {
            ran -= Math.max(0, Math.min(to, pause.healedNanos()) - Math.max(from, pause.fromNanos()));
        }
        return ran;
    }

    /** The moment at which the application has run for {@code nanos} since {@code from}. */
    long afterRunning(long from, long nanos) {
        long to = from + nanos;
        for (FaultWindow pause : windows) {
            if (pause.fromNanos() < to && pause.healedNanos() > from) {
                to += pause.healedNanos() - Math.max(from, pause.fromNanos());
            }
        }
        return to;
    }
}
