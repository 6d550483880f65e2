package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.Anomaly;
import dev.lockstep.drill.Finding;
import dev.lockstep.drill.Violation;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Checks that reads return only values that were written, and never a write that the client reported as not applied. */
final class OutOfNowhereChecker implements Checker {

    @Override
    public List<Finding> check(ClientHistory history) {
        Writes writes = new Writes(history);
        List<Violation> violations = new ArrayList<>();
        long judged = 0;
        for (RecordedCall read : history.calls()) {
            if (read.op().isRead() && read.ok()) {
                judged++;
                String wrong = writes.objection(read.key(), read.value(), read.returned());
                if (wrong != null) {
                    violations.add(violation(read.returned(), read.describe(history.key(read)) + wrong));
                }
            }
        }
        for (Key key : history.keys()) {
            long[] held = history.finals().get(key.id());
            if (held == null || key.type() == Key.Type.COUNTER) {
                continue;
            }
            for (long value : held) {
                judged++;
                String wrong = writes.objection(key.id(), value, Long.MAX_VALUE);
                if (wrong != null) {
                    violations.add(violation(
                            writes.end, "After the last call the primary held " + value + " in " + key.name() + wrong));
                }
            }
        }
        return List.of(new Finding(Anomaly.VALUE_OUT_OF_NOWHERE, judged, violations));
    }

    private static Violation violation(long at, String evidence) {
        return new Violation(Anomaly.VALUE_OUT_OF_NOWHERE, at, evidence);
    }

    private static final class Writes {
        private final Map<Integer, Map<Long, RecordedCall>> byKey = new HashMap<>();
        private long end;

        Writes(ClientHistory history) {
            for (RecordedCall call : history.calls()) {
                end = Math.max(end, call.returned());
                if (call.op() == Op.WRITE || call.op().isAppend()) {
                    byKey.computeIfAbsent(call.key(), key -> new HashMap<>()).put(call.value(), call);
                }
            }
        }

        /** Why this value must not be visible at this time; null if it may be. */
        @Nullable
        String objection(int key, long value, long at) {
            if (value == 0) {
                return null;
            }
            RecordedCall write = byKey.getOrDefault(key, Map.of()).get(value);
            if (write == null || write.invoked() > at) {
                return ", which nobody had written";
            }
            return write.outcome().kind() == CallOutcome.Kind.NOT_APPLIED
                    ? ", whose write had been reported not applied: "
                            + write.outcome().failure()
                    : null;
        }
    }
}
