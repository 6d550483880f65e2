package dev.lockstep.readthrough.internal.primary;

import dev.lockstep.readthrough.internal.jdbc.Sql;
import java.sql.Connection;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/**
 * One caller's search for a connection to the primary. It ends each connection that leads elsewhere, so that the pool opens another.
 * Belongs to one thread at a time.
 */
public final class PrimarySearch {

    public enum Goal {
        /** Leaves only former primaries, since the caller may want a replica. */
        NO_FORMER_PRIMARY,
        /** Leaves every replica, unless the caller has turned out to want it. */
        NO_UNWANTED_REPLICA,
        NO_REPLICA
    }

    /** The searches that have failed since the primary last changed, by the server at which they ended. Thread-safe. */
    public static final class Failures {

        /** A switchover is over by then. Until then every load searches. */
        private static final long EAGER = TimeUnit.SECONDS.toNanos(10);

        private static final long LONGEST_PAUSE = TimeUnit.SECONDS.toNanos(30);

        /** @param wanted whether a primary was there, so that the application must have chosen this server */
        private record Failure(long changes, long first, long last, boolean wanted) {}

        private final KnownPrimary primary;
        private final Map<String, Failure> failures = new ConcurrentHashMap<>();

        Failures(KnownPrimary primary) {
            this.primary = primary;
        }

        private void add(String server, long changes, boolean wanted) {
            long now = primary.clock.getAsLong();
            failures.merge(
                    server,
                    new Failure(changes, now, now, wanted),
                    (old, next) -> old.changes == changes ? new Failure(changes, old.first, now, wanted) : next);
        }

        public boolean isWanted(String server) {
            Failure failure = failures.get(server);
            return failure != null && failure.wanted && failure.changes == primary.changes();
        }

        private boolean isDue(String server) {
            Failure failure = failures.get(server);
            return failure == null
                    || failure.changes != primary.changes()
                    || primary.clock.getAsLong() - failure.last
                            >= Math.min((failure.last - failure.first - EAGER) / 4, LONGEST_PAUSE);
        }
    }

    /** Behind a pooler no connection looks new. So a search also ends after this time, unless it has hardly tried. */
    private static final long PATIENCE = TimeUnit.SECONDS.toNanos(2);

    private static final int FEWEST_TRIES = 16;

    private final Failures failures;
    private final Goal goal;
    private NewConnections ended;

    /** Those of the primary, when the count of {@link #ended} began. */
    private long changes;

    private long began;
    private int tries;
    private boolean failed;

    public PrimarySearch(Failures failures, Goal goal) {
        this.failures = failures;
        this.goal = goal;
        ended = new NewConnections(failures.primary.database);
        changes = failures.primary.changes();
    }

    /** Ends the connection if another one may do better, and returns whether it did. */
    public boolean discards(Connection connection, Origin origin) {
        boolean isWrong = switch (origin.kind()) {
            case PRIMARY, SUCCESSOR, SPLIT -> false;
            case FORMER -> true;
            case OTHER -> goal != Goal.NO_FORMER_PRIMARY;
        };
        if (!isWrong
                || failed
                || (goal != Goal.NO_REPLICA && failures.isWanted(origin.server()))
                || !failures.isDue(origin.server())) {
            return false;
        }
        if (ended.allLeadTo(origin.server(), connection)) {
            boolean wanted = failures.primary.isThere();
            if (changes == failures.primary.changes()) {
                failed = true;
                failures.add(origin.server(), changes, wanted);
                return false;
            }
            // The address may have moved after those connections were opened.
            ended = new NewConnections(failures.primary.database);
            changes = failures.primary.changes();
        }
        long now = failures.primary.clock.getAsLong();
        if (tries++ == 0) {
            began = now;
        } else if (tries > FEWEST_TRIES && now - began > PATIENCE) {
            // A large pool may still have old connections, so this does not show that a former primary is wanted.
            failed = true;
            failures.add(origin.server(), changes, origin.kind() == Origin.Kind.OTHER && failures.primary.isThere());
            return false;
        }
        Sql.discard(connection);
        return true;
    }
}
