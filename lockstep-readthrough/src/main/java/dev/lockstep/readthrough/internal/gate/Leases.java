package dev.lockstep.readthrough.internal.gate;

import dev.lockstep.readthrough.internal.protocol.GateState;
import dev.lockstep.readthrough.internal.protocol.Lease;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;

/**
 * What this process wants the gate to say of near caches.
 *
 * <p>A process that creates a cache writes the lease that it needs, even if that is 0. A process that needs a longer one restores it.
 * On close a process removes its own leases. So a lease stays while any process needs it or, if its process was killed, until the
 * cache is next created.
 */
final class Leases {

    private final Supplier<String> numbers;
    private final Map<Integer, Integer> needed = new ConcurrentHashMap<>();
    private final Set<String> mine = ConcurrentHashMap.newKeySet();

    /** @param numbers supplies words that are unique among all processes */
    Leases(Supplier<String> numbers) {
        this.numbers = numbers;
    }

    /** The gate as it should be when a cache is made that needs a lease of so many milliseconds. */
    GateState begun(GateState gate, int cache, int millis) {
        int most = needed.merge(cache, millis, Math::max);
        return gate.millis(cache) == most ? gate : put(gate, cache, most);
    }

    /** The gate as it should be: others may need more than this process, but not less. */
    GateState kept(GateState gate) {
        GateState next = gate;
        for (Map.Entry<Integer, Integer> one : needed.entrySet()) {
            if (next.millis(one.getKey()) < one.getValue()) {
                next = put(next, one.getKey(), one.getValue());
            }
        }
        return next;
    }

    /** The gate as it should be when this process needs nothing any more. */
    GateState ended(GateState gate) {
        needed.clear();
        GateState next = gate;
        for (Lease lease : gate.leases()) {
            if (lease.millis() > 0 && mine.contains(lease.number())) {
                next = put(next, lease.cache(), 0);
            }
        }
        return next;
    }

    /** Whether this process has never written a lease. */
    boolean isEmpty() {
        return mine.isEmpty();
    }

    private GateState put(GateState gate, int cache, int millis) {
        String number = numbers.get();
        mine.add(number);
        return gate.with(new Lease(cache, number, millis));
    }
}
