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
final class UnwrittenValueChecker implements Checker {

    @Override
    public List<Finding> check(ClientHistory history) {
        WriteIndex writes = new WriteIndex(history);
        List<Violation> violations = new ArrayList<>();
        long checkedCount = 0;
        for (RecordedCall read : history.calls()) {
            if (read.op().isRead() && read.ok()) {
                checkedCount++;
                String reason = writes.violationReason(read.key(), read.value(), read.returnedNanos());
                if (reason != null) {
                    violations.add(violation(read.returnedNanos(), read.describe(history.key(read)) + reason));
                }
            }
        }
        for (Key key : history.keys()) {
            long[] finalValues = history.finalValues().get(key.id());
            if (finalValues == null || key.type() == Key.Type.COUNTER) {
                continue;
            }
            for (long value : finalValues) {
                checkedCount++;
                String reason = writes.violationReason(key.id(), value, Long.MAX_VALUE);
                if (reason != null) {
                    violations.add(violation(
                            writes.lastReturnNanos,
                            "After the last call, key " + key.name() + " contained value " + value + " on the primary"
                                    + reason));
                }
            }
        }
        return List.of(new Finding(Anomaly.VALUE_OUT_OF_NOWHERE, checkedCount, violations));
    }

    private static Violation violation(long atNanos, String evidence) {
        return new Violation(Anomaly.VALUE_OUT_OF_NOWHERE, atNanos, evidence);
    }

    private static final class WriteIndex {
        private final Map<Integer, Map<Long, RecordedCall>> writesByKeyAndValue = new HashMap<>();
        private long lastReturnNanos;

        WriteIndex(ClientHistory history) {
            for (RecordedCall call : history.calls()) {
                lastReturnNanos = Math.max(lastReturnNanos, call.returnedNanos());
                if (call.op() == Op.WRITE || call.op().isAppend()) {
                    writesByKeyAndValue
                            .computeIfAbsent(call.key(), _ -> new HashMap<>())
                            .put(call.value(), call);
                }
            }
        }

        /** Why this value must not be visible at this time; null if it may be. */
        @Nullable
        String violationReason(int key, long value, long atNanos) {
            // A missing key reads as 0.
            if (value == 0) {
                return null;
            }
            RecordedCall write = writesByKeyAndValue.getOrDefault(key, Map.of()).get(value);
            if (write == null || write.invokedNanos() > atNanos) {
                return ", but that value was never written";
            }
            return write.outcome().kind() == CallOutcome.Kind.NOT_APPLIED
                    ? ", although the client had reported the write of that value as not applied ("
                            + write.outcome().failure() + ")"
                    : null;
        }
    }
}
