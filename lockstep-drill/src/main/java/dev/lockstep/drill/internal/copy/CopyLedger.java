package dev.lockstep.drill.internal.copy;

import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/** Records which writes of a copy drill the source has acknowledged. Thread-safe. */
final class CopyLedger {

    /**
     * How much a counter has grown.
     *
     * @param acknowledged what was acknowledged
     * @param uncertain what may have been applied, beyond that
     */
    record CounterTotal(long acknowledged, long uncertain) {}

    private final Map<String, CounterTotal> counterTotals = new HashMap<>();
    private final Set<String> pushed = new HashSet<>();
    private final Set<String> possiblyPushed = new HashSet<>();
    private long acknowledgedCount;
    private long refusedCount;
    private long unknownCount;

    synchronized void recordAcknowledged(CopyWrite write) {
        acknowledgedCount++;
        write.increments().forEach(increment -> add(increment, increment.amount(), 0));
        pushed.addAll(write.pushed());
    }

    /** The source refused the write, or the client did not send it. */
    synchronized void recordRefused() {
        refusedCount++;
    }

    synchronized void recordUnknown(CopyWrite write) {
        unknownCount++;
        write.increments().forEach(increment -> add(increment, 0, increment.amount()));
        possiblyPushed.addAll(write.pushed());
    }

    private void add(CopyWrite.Increment increment, long acknowledgedAmount, long uncertainAmount) {
        counterTotals.merge(
                increment.key(),
                new CounterTotal(acknowledgedAmount, uncertainAmount),
                (one, other) -> new CounterTotal(
                        one.acknowledged() + other.acknowledged(), one.uncertain() + other.uncertain()));
    }

    synchronized Map<String, CounterTotal> counterTotals() {
        return Map.copyOf(counterTotals);
    }

    /** Elements that are in lists. */
    synchronized Set<String> pushed() {
        return Set.copyOf(pushed);
    }

    /** Elements that may be in lists. */
    synchronized Set<String> possiblyPushed() {
        return Set.copyOf(possiblyPushed);
    }

    synchronized long countAcknowledged() {
        return acknowledgedCount;
    }

    synchronized long countRefused() {
        return refusedCount;
    }

    synchronized long countUnknown() {
        return unknownCount;
    }
}
