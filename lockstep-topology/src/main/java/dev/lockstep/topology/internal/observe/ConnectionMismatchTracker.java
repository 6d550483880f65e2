package dev.lockstep.topology.internal.observe;

import dev.lockstep.topology.NodeAddress;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Counts consecutive new connections to an address that reach another server than expected. An unbroken streak means that the address has
 * moved, whereas a load balancer over several servers would sometimes pick the expected one. Thread-safe.
 */
final class ConnectionMismatchTracker {

    /** A client makes about ten attempts in this time. */
    static final long MIN_STREAK_NANOS = Duration.ofMillis(500).toNanos();

    private static final int MIN_MISMATCHES = 5;
    private static final long STREAK_EXPIRY_NANOS = Duration.ofSeconds(3).toNanos();

    private record Streak(long firstNanos, long lastNanos, int count) {}

    private final Map<NodeAddress, Streak> streaks = new ConcurrentHashMap<>();

    void recordMatch(NodeAddress address) {
        streaks.remove(address);
    }

    /** Returns whether the address has moved. */
    boolean recordMismatch(NodeAddress address, long nowNanos) {
        Streak streak = streaks.merge(
                address,
                new Streak(nowNanos, nowNanos, 1),
                (before, next) -> nowNanos - before.lastNanos > STREAK_EXPIRY_NANOS
                        ? next
                        : new Streak(before.firstNanos, nowNanos, before.count + 1));
        return streak.count >= MIN_MISMATCHES
                && nowNanos - streak.firstNanos >= MIN_STREAK_NANOS
                && streaks.remove(address, streak);
    }
}
