package dev.lockstep.topology.internal;

import java.util.concurrent.TimeUnit;

/**
 * Computes one client's polling and reconnect intervals in an outage, so that all clients together stay within a fixed rate per server.
 *
 * <p>The number of clients is estimated from the server's connection count before the outage, at two connections per client.
 */
public final class PollBudget {

    /** The count of connections where the endpoint reports none. */
    public static final int UNKNOWN_CONNECTION_COUNT = 0;

    public static final long MAX_DIAL_DELAY_NANOS = TimeUnit.SECONDS.toNanos(1);

    /**
     * How long a connection that reached the wrong server is kept open. If it were closed at once, a least-connections load balancer would
     * pick the same server every time.
     */
    public static final long MISMATCH_LINGER_NANOS = TimeUnit.SECONDS.toNanos(1);

    private static final long POLLS_PER_SECOND = 1_400;
    private static final long DIALS_PER_SECOND = 500;
    private static final long REPLICA_QUERIES_PER_SECOND = 500;
    private static final long SECOND_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** Short enough to notice a promotion almost at once. */
    private static final long FAST_POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(15);

    private static final long FAST_POLL_WINDOW_NANOS = TimeUnit.SECONDS.toNanos(30);
    private static final long SLOW_POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    private static final long IDLE_POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(250);
    private static final long MAX_POLL_NANOS = TimeUnit.SECONDS.toNanos(2);
    private static final long INITIAL_DIAL_DELAY_NANOS = TimeUnit.MILLISECONDS.toNanos(10);
    private static final long MAX_URGENT_DIAL_DELAY_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    private PollBudget() {}

    /**
     * The interval between polls of a node whose shard has no primary. While calls wait, polling is fast at first and slower later. Without
     * waiting calls, it is fast only in the first second, to notice a planned switchover.
     *
     * @param outageNanos for how long the primary has not answered
     * @param connections the server's connection count before the outage
     */
    public static long pollIntervalNanos(long outageNanos, boolean hasWaitingCalls, int connections) {
        long desiredNanos = hasWaitingCalls || outageNanos < SECOND_NANOS
                ? (outageNanos < FAST_POLL_WINDOW_NANOS ? FAST_POLL_NANOS : SLOW_POLL_NANOS)
                : IDLE_POLL_NANOS;
        return Math.max(desiredNanos, Math.min(MAX_POLL_NANOS, fairIntervalNanos(connections, POLLS_PER_SECOND)));
    }

    /** The nanoseconds between two attempts to connect, after this many attempts in a row. */
    public static long dialDelayNanos(int attempts, boolean hasWaitingCalls, int connections) {
        long maxNanos = hasWaitingCalls && connections != UNKNOWN_CONNECTION_COUNT
                ? MAX_URGENT_DIAL_DELAY_NANOS
                : MAX_DIAL_DELAY_NANOS;
        return Math.max(
                backoffNanos(attempts, maxNanos),
                Math.min(MAX_DIAL_DELAY_NANOS, fairIntervalNanos(connections, DIALS_PER_SECOND)));
    }

    /** The delay between offset queries to a replica that does not advance, while writes wait for it. */
    public static long replicaQueryDelayNanos(int connections) {
        return Math.min(MAX_POLL_NANOS, fairIntervalNanos(connections, REPLICA_QUERIES_PER_SECOND));
    }

    /** A delay that doubles with each attempt, up to the maximum. */
    public static long backoffNanos(int attempts, long maxNanos) {
        return Math.min(maxNanos, INITIAL_DIAL_DELAY_NANOS << Math.clamp(attempts - 1, 0, 20));
    }

    /** The interval per client at which all clients together reach the given rate. */
    private static long fairIntervalNanos(int connections, long perSecond) {
        return connections / 2 * SECOND_NANOS / perSecond;
    }
}
