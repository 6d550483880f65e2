package dev.lockstep.drill;

import dev.lockstep.drill.internal.database.RecoveryLimit;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * One fault of the database, and when writers were back after it. Times are nanoseconds since the first call, or {@link #NEVER}.
 *
 * @param healedNanos when the database accepted writes again
 * @param withoutCacheNanos when the writers without a cache were back
 * @param dueNanos when the writers with a cache should be back on an idle machine: two seconds later, or two seconds after a fault
 *     that intervened. The verdict does not depend on it
 * @param backNanos when the writers of each of Lockstep's caches were back, by its name
 */
public record DatabaseOutage(
        DatabaseFault kind,
        long fromNanos,
        long healedNanos,
        long withoutCacheNanos,
        long dueNanos,
        Map<String, Long> backNanos) {

    /** The time of an event that did not happen before the drill ended. */
    public static final long NEVER = Long.MAX_VALUE;

    public DatabaseOutage {
        backNanos = Collections.unmodifiableMap(new LinkedHashMap<>(backNanos));
    }

    /** Whether no other fault postponed the time at which writers were due. */
    public boolean isAlone() {
        return dueNanos - withoutCacheNanos == RecoveryLimit.NANOS;
    }

    /** Whether the writers of this cache were back later than they were due. */
    public boolean isLate(String cache) {
        return backNanos.getOrDefault(cache, 0L) > dueNanos;
    }
}
