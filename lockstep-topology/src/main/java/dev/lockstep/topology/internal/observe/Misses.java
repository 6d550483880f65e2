package dev.lockstep.topology.internal.observe;

import dev.lockstep.topology.NodeAddress;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Tells an address that has moved from one that spreads its connections over several servers: only at the first do all new connections
 * miss the expected server. Thread-safe. The time is an argument.
 */
final class Misses {

    /** A client makes about ten attempts in this time. */
    static final long UNTIL_MOVED = Duration.ofMillis(500).toNanos();

    private static final int FEWEST = 5;
    private static final long FORGOTTEN_AFTER = Duration.ofSeconds(3).toNanos();

    private record Run(long first, long last, int count) {}

    private final Map<NodeAddress, Run> runs = new ConcurrentHashMap<>();

    void hit(NodeAddress address) {
        runs.remove(address);
    }

    /** Returns whether the address has moved. */
    boolean missed(NodeAddress address, long now) {
        Run run = runs.merge(
                address,
                new Run(now, now, 1),
                (before, next) ->
                        now - before.last > FORGOTTEN_AFTER ? next : new Run(before.first, now, before.count + 1));
        return run.count >= FEWEST && now - run.first >= UNTIL_MOVED && runs.remove(address, run);
    }
}
