package dev.lockstep.drill;

import dev.lockstep.drill.internal.database.RecoveryLimit;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * One database fault in a drill, and when the writer threads recovered from it. Times are nanoseconds since the drill's
 * first call, or {@link #NEVER}.
 *
 * @param fromNanos when the fault began
 * @param healedNanos when the database accepted writes again
 * @param withoutCacheNanos when the baseline writers, which use no cache, had recovered
 * @param dueNanos when the writers with a cache should have recovered on an idle machine: two seconds after the baseline, or after an
 *     intervening fault. The verdict does not depend on it
 * @param backNanos when the writers of each Lockstep cache had recovered, by cache name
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

    /** Whether no other fault postponed {@link #dueNanos}, so that it is exactly two seconds after the baseline writers recovered. */
    public boolean isAlone() {
        return dueNanos - withoutCacheNanos == RecoveryLimit.NANOS;
    }

    /** Whether the writers of this cache recovered after {@link #dueNanos}. */
    public boolean isLate(String cache) {
        return backNanos.getOrDefault(cache, 0L) > dueNanos;
    }
}
