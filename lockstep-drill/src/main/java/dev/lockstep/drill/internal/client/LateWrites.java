package dev.lockstep.drill.internal.client;

import dev.lockstep.topology.Promise;
import java.util.HashMap;
import java.util.Map;

/**
 * Identifies delayed writes that may have overwritten newer ones, for a client that does not guarantee to prevent this. Only a write with
 * an unknown outcome qualifies, and only if nobody had read its value before the newer write began.
 */
final class LateWrites {
    private record Value(int key, long number) {}

    private final Map<Value, RecordedCall> writes = new HashMap<>();
    private final Map<Value, Long> firstReadNanos = new HashMap<>();

    LateWrites(ClientHistory history) {
        if (history.guarantees(Promise.NO_LATE_WRITE)) {
            return;
        }
        for (RecordedCall call : history.calls()) {
            if (call.op() == Op.WRITE) {
                writes.put(new Value(call.key(), call.value()), call);
            } else if (call.op().isRead() && call.ok()) {
                firstReadNanos.merge(new Value(call.key(), call.value()), call.returnedNanos(), Math::min);
            }
        }
    }

    /** Whether a key may hold this older value again, after a call has written or read a newer one. */
    boolean mayReplace(long olderValue, RecordedCall newer) {
        Value value = new Value(newer.key(), olderValue);
        RecordedCall late = writes.get(value);
        RecordedCall replaced = writes.get(new Value(newer.key(), newer.value()));
        return late != null
                && replaced != null
                && late.outcome().kind() == CallOutcome.Kind.UNKNOWN
                && firstReadNanos.getOrDefault(value, Long.MAX_VALUE) > replaced.invokedNanos();
    }
}
