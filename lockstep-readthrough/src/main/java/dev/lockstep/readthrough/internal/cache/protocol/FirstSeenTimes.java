package dev.lockstep.readthrough.internal.cache.protocol;

import dev.lockstep.readthrough.internal.cache.protocol.GateState.SlotEpoch;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** When this process first read each epoch ID and each revision of one state of the gate, by its monotonic clock. */
public record FirstSeenTimes(Map<String, Long> nanosById) {

    static final FirstSeenTimes NONE = new FirstSeenTimes(Map.of());

    public FirstSeenTimes {
        nanosById = Map.copyOf(nanosById);
    }

    /** @throws IllegalArgumentException if the state has no such epoch ID or revision */
    long of(String id) {
        Long nanos = nanosById.get(id);
        if (nanos == null) {
            throw new IllegalArgumentException("Internal error: the state of lockstep_gate does not contain " + id);
        }
        return nanos;
    }

    /** The times of a later state: a known ID keeps its time, and a new one gets {@code nowNanos}. */
    FirstSeenTimes forState(GateState next, long nowNanos) {
        Map<String, Long> times = new HashMap<>();
        next.ids().forEach(id -> times.put(id, nanosById.getOrDefault(id, nowNanos)));
        return new FirstSeenTimes(times);
    }

    /**
     * As {@link #forState}, for the state that directly follows {@code previous}. An epoch that reopens closed slots then inherits their
     * time: a process that still sees them as closed serves nothing, so writers need not wait again.
     */
    FirstSeenTimes forSuccessor(GateState previous, GateState next, long nowNanos) {
        Map<String, Long> inherited = new HashMap<>();
        for (int i = 0; i < next.epochs().size(); i++) {
            List<SlotEpoch> replaced = previous.epochsOverlapping(next.range(i));
            for (SlotEpoch old : replaced) {
                // Ranges may share an epoch ID, so the latest time counts.
                inherited.merge(
                        next.epochs().get(i).epochId(),
                        old.isClosed() ? of(old.epochId()) : nowNanos,
                        (one, other) -> one - other > 0 ? one : other);
            }
        }
        inherited.putAll(nanosById);
        return new FirstSeenTimes(inherited).forState(next, nowNanos);
    }
}
