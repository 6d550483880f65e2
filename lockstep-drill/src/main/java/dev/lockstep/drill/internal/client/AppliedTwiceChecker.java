package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.Anomaly;
import dev.lockstep.drill.Finding;
import dev.lockstep.drill.Violation;
import dev.lockstep.drill.internal.report.Formats;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Checks, in the calls that a drill has recorded, that INCR and RPUSH take effect at most once.
 *
 * <p>Each list element is pushed once, so a duplicate in the final list is a violation.
 *
 * <p>Each counter has a single caller, so only calls with an unknown outcome can explain a jump in its value. For example, if INCR returned
 * 5 and the next INCR timed out, the third may return 6 or 7. A reply of 8 is a violation.
 */
final class AppliedTwiceChecker implements Checker {

    @Override
    public List<Finding> check(ClientHistory history) {
        List<Violation> violations = new ArrayList<>();
        Map<Integer, CounterState> counters = new HashMap<>();
        long checkedCount = 0;
        for (RecordedCall call : history.calls()) {
            if (call.op() == Op.INCREMENT) {
                checkedCount += call.ok() ? 1 : 0;
                counters.computeIfAbsent(call.key(), _ -> new CounterState())
                        .onIncrement(call, history.key(call), violations);
            }
        }
        for (Key key : history.keys()) {
            long[] finalValues = history.finalValues().get(key.id());
            if (finalValues == null) {
                continue;
            }
            if (key.type() == Key.Type.LIST) {
                checkedCount += finalValues.length;
                checkList(history, key, finalValues, violations);
            } else if (key.type() == Key.Type.COUNTER) {
                counters.getOrDefault(key.id(), new CounterState()).checkFinalValue(finalValues[0], key, violations);
            }
        }
        return List.of(new Finding(Anomaly.APPLIED_TWICE, checkedCount, violations));
    }

    private static void checkList(ClientHistory history, Key key, long[] elements, List<Violation> violations) {
        Set<Long> seen = new HashSet<>();
        for (long element : elements) {
            if (!seen.add(element)) {
                violations.add(new Violation(
                        Anomaly.APPLIED_TWICE,
                        pushTimeNanos(history, key, element),
                        "Element " + element + " was pushed once but appears more than once in list '" + key.name()
                                + "'"));
            }
        }
    }

    private static long pushTimeNanos(ClientHistory history, Key key, long element) {
        return history.calls().stream()
                .filter(call -> call.op().isAppend() && call.key() == key.id() && call.value() == element)
                .mapToLong(RecordedCall::returnedNanos)
                .findFirst()
                .orElse(0);
    }

    private static final class CounterState {
        private long highestValue;
        private long unknownIncrements;
        private long lastReturnNanos;

        void onIncrement(RecordedCall call, Key key, List<Violation> violations) {
            lastReturnNanos = call.returnedNanos();
            if (call.outcome().kind() == CallOutcome.Kind.UNKNOWN) {
                unknownIncrements++;
            } else if (call.ok()) {
                // The reply minus 1 is the counter's value before this INCR.
                checkSurplus(
                        call.value() - 1,
                        call.returnedNanos(),
                        "INCR of " + key.name() + " returned " + call.value() + " at "
                                + Formats.timestamp(call.returnedNanos()),
                        violations);
                highestValue = Math.max(highestValue, call.value());
            }
        }

        void checkFinalValue(long finalValue, Key key, List<Violation> violations) {
            checkSurplus(
                    finalValue,
                    lastReturnNanos,
                    "At the end of the drill, counter '" + key.name() + "' was " + finalValue,
                    violations);
        }

        /**
         * Checks the surplus: the amount by which the value exceeds the highest value seen so far. Each call with an unknown outcome can
         * explain a surplus of 1. Any remainder means that an INCR was applied twice.
         */
        private void checkSurplus(long value, long atNanos, String observation, List<Violation> violations) {
            long surplus = value - highestValue;
            if (surplus <= 0) {
                return;
            }
            if (surplus > unknownIncrements) {
                violations.add(new Violation(
                        Anomaly.APPLIED_TWICE,
                        atNanos,
                        observation + ", which is " + (surplus - unknownIncrements)
                                + " more than expected from the number of INCR calls"));
            }
            unknownIncrements = Math.max(0, unknownIncrements - surplus);
            highestValue = value;
        }
    }
}
