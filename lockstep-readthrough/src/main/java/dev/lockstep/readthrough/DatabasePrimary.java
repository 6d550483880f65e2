package dev.lockstep.readthrough;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongSupplier;

/**
 * The server that has the writers' locks, and whether it is the one that answers a load.
 *
 * <p>Each load checks this, since a server may become a replica while its connections stay open. The query looks like a plain read, so
 * that a proxy sends it where it sends the load. Once a proxy is seen to split reads from writes, it may do so for each statement:
 * from then on each load runs in a transaction that the proxy takes for a writer's.
 *
 * <p>Caches that are soon equal have no locks and no gate. For them the primary is the last server that was seen to accept writes.
 */
final class DatabasePrimary {

    /** Where the reads of a connection go. */
    enum Route {
        PRIMARY,
        /** To a former primary: a new connection will do better. */
        DEMOTED,
        ELSEWHERE
    }

    /** A proxy that sends a fifth of the statements to replicas passes this many probes once in 1,000 times. */
    private static final int PROBES = 32;
    /** For each switchover. More than pools have, and an end if new connections lead to that server, too. */
    private static final int MOST_DISCARDED = 256;
    /** Twice as long as HikariCP keeps a connection by default. */
    private static final long DOUBT = TimeUnit.HOURS.toNanos(1);

    /** How often a connection is ended to find the next primary, while the last one only reads. */
    private static final long SEARCH = KnownGate.LASTS / 3;

    private record Answer(String server, boolean onlyReads) {}

    private final Database database;
    private final LongSupplier clock;
    private final boolean hasGate;
    private final String asRead;
    private final String asWrite;
    private final Warnings warnings = new Warnings();
    private final Set<String> former = ConcurrentHashMap.newKeySet();
    private final AtomicInteger discarded = new AtomicInteger();

    private volatile String server = "";
    private volatile boolean split;
    /** Loads may come from another source than the cache's own connection. */
    private volatile boolean loadsProbed;

    private volatile long doubtUntil;
    private volatile long searchedAt;

    /** @param hasGate whether a gate calls {@link #isAt}, and looks for the next primary */
    DatabasePrimary(Database database, LongSupplier clock, boolean hasGate) {
        this.hasGate = hasGate;
        searchedAt = clock.getAsLong() - SEARCH;
        this.database = database;
        this.clock = clock;
        doubtUntil = clock.getAsLong();
        asWrite = "select " + database.server() + ", " + database.onlyReads();
        // PostgreSQL becomes a replica only by a new start, which the first column shows.
        asRead = database == Database.POSTGRESQL ? "select " + database.server() + ", false" : asWrite;
    }

    String server() {
        return server;
    }

    /** This server is the primary now. */
    void isAt(String now) {
        String before = server;
        if (!now.equals(before) && !before.isEmpty() && database.isMysql()) {
            former.add(before);
            discarded.set(0);
            doubt();
        }
        server = now;
    }

    /** Looks for a proxy that chooses a server for each statement, before a load can pass its check by luck. */
    boolean probe(Connection connection) throws SQLException {
        String expected = askAsWriter(connection).server;
        for (int i = 0; i < PROBES && !split; i++) {
            String reads = ask(connection, asRead).server;
            if (!reads.equals(expected)) {
                expected = askAsWriter(connection).server; // a pooler may have moved the connection to a new primary
                if (!reads.equals(expected)) {
                    split = true;
                }
            }
        }
        return split;
    }

    /**
     * Prepares a connection in autocommit for a load. May begin a transaction on it.
     *
     * @param hurried whether to ask only after a sign of replicas; never for a load that is kept
     */
    Route lead(Connection load, boolean hurried) throws SQLException {
        if (!loadsProbed) {
            probe(load);
            loadsProbed = true;
        }
        Answer first = null;
        if (!split) {
            if (hurried && answersAll()) {
                return Route.PRIMARY;
            }
            first = ask(load, asRead);
            if (isPrimary(first)) {
                return Route.PRIMARY;
            }
        }
        load.setAutoCommit(false);
        Answer writes = askAsWriter(load);
        if (first != null && !first.server.equals(writes.server)) {
            split = true;
        }
        Answer reads = split ? ask(load, asRead) : writes;
        if (!split) {
            load.rollback();
            load.setAutoCommit(true);
        }
        // An application that never saw a primary has chosen to load from a replica.
        if (isPrimary(reads) || server.isEmpty()) {
            return Route.PRIMARY;
        }
        if (reads.onlyReads && isWorthDiscarding(reads.server)) {
            return Route.DEMOTED;
        }
        strayed(reads);
        return Route.ELSEWHERE;
    }

    private boolean isWorthDiscarding(String replica) {
        if (!replica.equals(server) && former.contains(replica)) {
            return discarded.getAndUpdate(count -> Math.min(count + 1, MOST_DISCARDED)) < MOST_DISCARDED;
        }
        long now = clock.getAsLong();
        if (hasGate || !replica.equals(server) || now - searchedAt < SEARCH) {
            return false;
        }
        searchedAt = now;
        return true;
    }

    /** Whether the primary has answered what the application has just read by this connection. */
    boolean hasAnswered(Connection connection) throws SQLException {
        if (!split) {
            Answer reads = ask(connection, asRead);
            if (isPrimary(reads)) {
                return true;
            }
            Answer writes = askAsWriter(connection);
            if (writes.server.equals(reads.server)) {
                strayed(writes);
                return isPrimary(writes);
            }
            split = true;
        }
        return answersAll();
    }

    /** Whether there is no sign that any connection reads from another server. */
    boolean answersAll() {
        if (split) {
            warnings.once(
                    "A proxy sends reads of this database to replicas, so values that the application loads by itself are not"
                            + " kept. Let the proxy send this application's reads to the primary, and restart the application");
        }
        return !split && clock.getAsLong() - doubtUntil >= 0;
    }

    private boolean isPrimary(Answer answer) {
        return !answer.onlyReads && answer.server.equals(server);
    }

    private void strayed(Answer answer) {
        if (answer.onlyReads) {
            doubt();
        }
        if (answer.server.equals(server)) {
            return;
        }
        warnings.once(
                "A value was loaded from the server ({}), and not from the primary ({}): it may be old, and is not kept."
                        + " After a restart or a switchover of the database this ends by itself. Otherwise let the DataSource, or the proxy"
                        + " behind it, send loads to the primary",
                answer.server,
                server);
    }

    private void doubt() {
        doubtUntil = clock.getAsLong() + DOUBT;
    }

    private Answer askAsWriter(Connection connection) throws SQLException {
        Answer answer = ask(connection, asWrite);
        if (!hasGate && !answer.onlyReads) {
            isAt(answer.server);
        }
        return answer;
    }

    private static Answer ask(Connection connection, String query) throws SQLException {
        try (PreparedStatement statement = connection.prepareStatement(query);
                ResultSet row = statement.executeQuery()) {
            row.next();
            return new Answer(row.getString(1), row.getBoolean(2));
        }
    }
}
