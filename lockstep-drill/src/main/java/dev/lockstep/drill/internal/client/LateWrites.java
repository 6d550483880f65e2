package dev.lockstep.drill.internal.client;

import dev.lockstep.topology.Promise;
import java.util.HashMap;
import java.util.Map;

/**
 * The writes that may overwrite later ones, where a client has said that it cannot prevent that. Only a write whose outcome its caller
 * never learnt can do so, and only if nobody had read its value before the later write began.
 */
final class LateWrites {
    private record Value(int key, long number) {}

    private final Map<Value, RecordedCall> writes = new HashMap<>();
    private final Map<Value, Long> firstRead = new HashMap<>();

    LateWrites(ClientHistory history) {
        if (history.claims(Promise.NO_LATE_WRITE)) {
            return;
        }
        for (RecordedCall call : history.calls()) {
            if (call.op() == Op.WRITE) {
                writes.put(new Value(call.key(), call.value()), call);
            } else if (call.op().isRead() && call.ok()) {
                firstRead.merge(new Value(call.key(), call.value()), call.returned(), Math::min);
            }
        }
    }

    /** Whether a register may hold this older value again, after a call has written or read a newer one. */
    boolean mayReplace(long older, RecordedCall newer) {
        Value value = new Value(newer.key(), older);
        RecordedCall late = writes.get(value);
        RecordedCall replaced = writes.get(new Value(newer.key(), newer.value()));
        return late != null
                && replaced != null
                && late.outcome().kind() == CallOutcome.Kind.UNKNOWN
                && firstRead.getOrDefault(value, Long.MAX_VALUE) > replaced.invoked();
    }
}
