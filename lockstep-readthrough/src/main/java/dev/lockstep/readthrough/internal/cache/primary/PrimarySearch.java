package dev.lockstep.readthrough.internal.cache.primary;

import dev.lockstep.readthrough.internal.cache.jdbc.Sql;
import java.sql.Connection;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/**
 * One caller's search for a connection to the database's primary. After a failover, a pool may still hold connections to other servers. The
 * search aborts each such connection, so that the pool opens another.
 *
 * <p>The search fails if new connections lead to the wrong server too. If a primary is available at that time, the DataSource evidently
 * points to a replica on purpose, and that server is recorded as an <em>intended</em> replica. Not thread-safe.
 */
public final class PrimarySearch {

    public enum Goal {
        /** Discards only connections to former primaries, since the caller may want a replica. */
        NO_FORMER_PRIMARY,
        /** Also discards connections to replicas, unless an earlier search showed that the application intends to use them. */
        NO_UNWANTED_REPLICA,
        /** Discards connections to all replicas and former primaries. */
        NO_REPLICA
    }

    /** The searches that have failed since the primary last changed, by the server at which they ended. Thread-safe. */
    public static final class Failures {

        /** After the first failure, searches are retried without backoff for this long, which is enough for a switchover. */
        private static final long NO_BACKOFF_PERIOD_NANOS = TimeUnit.SECONDS.toNanos(10);

        private static final long MAX_BACKOFF_NANOS = TimeUnit.SECONDS.toNanos(30);

        /** @param intended whether a primary was available, so that the application must have chosen this server deliberately */
        private record Failure(long primaryChangeCount, long firstAtNanos, long lastAtNanos, boolean intended) {}

        private final PrimaryTracker tracker;
        private final Map<String, Failure> failureByServer = new ConcurrentHashMap<>();

        Failures(PrimaryTracker tracker) {
            this.tracker = tracker;
        }

        private void add(String server, long primaryChangeCount, boolean intended) {
            long nowNanos = tracker.nanoClock.getAsLong();
            failureByServer.merge(
                    server,
                    new Failure(primaryChangeCount, nowNanos, nowNanos, intended),
                    (old, next) -> old.primaryChangeCount == primaryChangeCount
                            ? new Failure(primaryChangeCount, old.firstAtNanos, nowNanos, intended)
                            : next);
        }

        public boolean isIntendedReplica(String server) {
            Failure failure = failureByServer.get(server);
            return failure != null && failure.intended && failure.primaryChangeCount == tracker.changeCount();
        }

        /** Whether to search again after failures at this server. The backoff is (time spent failing - 10 s) / 4, and at most 30 s. */
        private boolean isRetryDue(String server) {
            Failure failure = failureByServer.get(server);
            if (failure == null || failure.primaryChangeCount != tracker.changeCount()) {
                return true;
            }
            long failingNanos = failure.lastAtNanos - failure.firstAtNanos;
            long backoffNanos = Math.min((failingNanos - NO_BACKOFF_PERIOD_NANOS) / 4, MAX_BACKOFF_NANOS);
            return tracker.nanoClock.getAsLong() - failure.lastAtNanos >= backoffNanos;
        }
    }

    /**
     * The {@link DiscardBudget} ends a search once several newly opened sessions have led to a wrong server. A pooler reuses old sessions,
     * so a search also ends after this time and {@link #MIN_ATTEMPTS}.
     */
    private static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(2);

    private static final int MIN_ATTEMPTS = 16;

    private final Failures failures;
    private final PrimaryTracker tracker;
    private final Goal goal;
    private DiscardBudget discardBudget;

    /** How often the primary had changed when {@link #discardBudget} was created. */
    private long primaryChangeCount;

    private long startNanos;
    private int attempts;
    private boolean failed;

    public PrimarySearch(Failures failures, Goal goal) {
        this.failures = failures;
        this.goal = goal;
        tracker = failures.tracker;
        discardBudget = new DiscardBudget(tracker.dialect);
        primaryChangeCount = tracker.changeCount();
    }

    /** Aborts the connection if another one may reach the primary, and returns whether it did. Else the caller keeps the connection. */
    public boolean discardIfWrongServer(Connection connection, ReadOrigin origin) {
        boolean isWrong = switch (origin.kind()) {
            case PRIMARY, SUCCESSOR, SPLIT_BY_PROXY -> false;
            case FORMER_PRIMARY -> true;
            case OTHER -> goal != Goal.NO_FORMER_PRIMARY;
        };
        boolean isTolerated = goal != Goal.NO_REPLICA && failures.isIntendedReplica(origin.server());
        if (!isWrong || failed || isTolerated || !failures.isRetryDue(origin.server())) {
            return false;
        }
        if (discardBudget.countAndCheckExhausted(origin.server(), connection)) {
            boolean intended = tracker.isPrimaryAvailable(); // may query, and so notice another primary
            if (primaryChangeCount == tracker.changeCount()) {
                failed = true;
                failures.add(origin.server(), primaryChangeCount, intended);
                return false;
            }
            // The primary changed during the search, so start again with a new budget.
            discardBudget = new DiscardBudget(tracker.dialect);
            primaryChangeCount = tracker.changeCount();
        }
        long nowNanos = tracker.nanoClock.getAsLong();
        if (attempts++ == 0) {
            startNanos = nowNanos;
        } else if (attempts > MIN_ATTEMPTS && nowNanos - startNanos > TIMEOUT_NANOS) {
            // A large pool may still hold old connections, so a timeout never marks a former primary as intended.
            failed = true;
            boolean intended = origin.kind() == ReadOrigin.Kind.OTHER && tracker.isPrimaryAvailable();
            failures.add(origin.server(), primaryChangeCount, intended);
            return false;
        }
        Sql.discard(connection);
        return true;
    }
}
