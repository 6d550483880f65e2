package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.Anomaly;
import dev.lockstep.drill.Finding;
import dev.lockstep.drill.Violation;
import dev.lockstep.drill.internal.report.Words;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Checks that INCR and RPUSH take effect at most once.
 *
 * <p>A list gives proof: an element that was pushed once appears twice. A counter shows it sooner. It has one caller, so a reply may
 * exceed the highest earlier reply by one, plus one for each call with an unknown outcome that is not yet accounted for.
 */
final class AppliedTwiceChecker implements Checker {

    @Override
    public List<Finding> check(ClientHistory history) {
        List<Violation> violations = new ArrayList<>();
        Map<Integer, Counted> counters = new HashMap<>();
        long judged = 0;
        for (RecordedCall call : history.calls()) {
            if (call.op() == Op.INCREMENT) {
                judged += call.ok() ? 1 : 0;
                counters.computeIfAbsent(call.key(), key -> new Counted()).call(call, history.key(call), violations);
            }
        }
        for (Key key : history.keys()) {
            long[] held = history.finals().get(key.id());
            if (held == null) {
                continue;
            }
            if (key.type() == Key.Type.LIST) {
                judged += held.length;
                checkList(history, key, held, violations);
            } else if (key.type() == Key.Type.COUNTER) {
                counters.getOrDefault(key.id(), new Counted()).end(held[0], key, violations);
            }
        }
        return List.of(new Finding(Anomaly.APPLIED_TWICE, judged, violations));
    }

    private static void checkList(ClientHistory history, Key key, long[] elements, List<Violation> violations) {
        Set<Long> seen = new HashSet<>();
        for (long element : elements) {
            if (!seen.add(element)) {
                violations.add(new Violation(
                        Anomaly.APPLIED_TWICE,
                        pushed(history, key, element),
                        "Element " + element + " was pushed once and stands more than once in " + key.name()));
            }
        }
    }

    private static long pushed(ClientHistory history, Key key, long element) {
        return history.calls().stream()
                .filter(call -> call.op().isAppend() && call.key() == key.id() && call.value() == element)
                .mapToLong(RecordedCall::returned)
                .findFirst()
                .orElse(0);
    }

    private static final class Counted {
        private long highest;
        private long unaccounted;
        private long last;

        void call(RecordedCall call, Key key, List<Violation> violations) {
            last = call.returned();
            if (call.outcome().kind() == CallOutcome.Kind.UNKNOWN) {
                unaccounted++;
            } else if (call.ok()) {
                account(
                        call.value() - 1,
                        call.returned(),
                        "INCR of " + key.name() + " answered " + call.value() + " at " + Words.at(call.returned()),
                        violations);
                highest = Math.max(highest, call.value());
            }
        }

        void end(long held, Key key, List<Violation> violations) {
            account(held, last, "After the last call " + key.name() + " held " + held, violations);
        }

        /** Attributes a counter's surplus to calls with an unknown outcome. Any remaining surplus was applied twice. */
        private void account(long value, long at, String seen, List<Violation> violations) {
            long surplus = value - highest;
            if (surplus <= 0) {
                return;
            }
            if (surplus > unaccounted) {
                violations.add(new Violation(
                        Anomaly.APPLIED_TWICE,
                        at,
                        seen + ": " + (surplus - unaccounted) + " more than its only caller has called"));
            }
            unaccounted = Math.max(0, unaccounted - surplus);
            highest = value;
        }
    }
}
