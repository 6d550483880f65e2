package dev.lockstep.readthrough.internal.primary;

import dev.lockstep.readthrough.internal.jdbc.Database;
import dev.lockstep.readthrough.internal.support.Warnings;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Asks a connection whether the primary answers its reads.
 *
 * <p>Each load asks, since a server may become a replica while its connections stay open. The query looks like a plain read, so
 * that a proxy sends it where it sends the load. Once a proxy is seen to split reads from writes, it may do so for each statement:
 * from then on each load runs in a transaction that the proxy takes for a writer's.
 */
public final class DatabasePrimary {

    private static final Logger log = LoggerFactory.getLogger(DatabasePrimary.class);

    /** A proxy that sends a fifth of the statements to replicas passes this many probes once in 1,000 times. */
    private static final int PROBES = 32;

    /** @param forbidsDirtyReads false also if that is not known */
    public record Answer(String server, boolean onlyReads, boolean forbidsDirtyReads) {}

    public final KnownPrimary known;
    public final PrimarySearch.Failures failedSearches;
    private final String asRead;
    private final String asWrite;

    /** The complete read queries by their isolation expression, which may differ between the servers of one pool. */
    private final Map<String, String> readQueries = new ConcurrentHashMap<>();

    private final Warnings warnings = new Warnings();
    private volatile boolean split;

    /** Loads may come from another source than the cache's own connection. */
    private volatile boolean loadsProbed;

    public DatabasePrimary(KnownPrimary known) {
        this.known = known;
        failedSearches = new PrimarySearch.Failures(known);
        Database database = known.database;
        asWrite = "select " + database.server() + ", " + database.refusesWrites() + ", false";
        asRead = "select " + database.server() + ", " + database.mayRefuseWrites() + ", ";
    }

    /** Looks for a proxy that chooses a server for each statement, before a load can pass its check by luck. */
    public boolean probe(Connection connection) throws SQLException {
        String expected = ask(connection, asWrite).server;
        for (int i = 0; i < PROBES && !split; i++) {
            String reads = askAsRead(connection).server;
            if (!reads.equals(expected)) {
                expected = ask(connection, asWrite).server; // a pooler may have moved the connection to a new primary
                if (!reads.equals(expected)) {
                    markReadWriteSplit();
                }
            }
        }
        return split;
    }

    /** Whether a proxy was seen to send reads to other servers than writes. */
    public boolean isSplit() {
        return split;
    }

    /** Prepares a connection in autocommit for a load. May begin a transaction on it. */
    public Origin lead(Connection load) throws SQLException {
        if (!loadsProbed) {
            probe(load);
            loadsProbed = true;
        }
        if (split) {
            return pin(load);
        }
        Answer reads = askAsRead(load);
        if (isPrimary(reads)) {
            return new Origin(Origin.Kind.PRIMARY, reads.server);
        }
        Origin pinned = pin(load);
        if (pinned.server().equals(reads.server)) {
            load.rollback();
            load.setAutoCommit(true);
            return challenge(load, pinned);
        }
        markReadWriteSplit();
        return pinned;
    }

    /** Makes a proxy take the connection's transaction for a writer's. Begins one if there is none. */
    public Origin pin(Connection load) throws SQLException {
        load.setAutoCommit(false);
        Answer writes = ask(load, asWrite);
        return judge(askAsRead(load), writes);
    }

    public Answer askAsRead(Connection connection) throws SQLException {
        String isolation = known.database.forbidsDirtyReads(connection);
        return ask(connection, readQueries.computeIfAbsent(isolation, asRead::concat));
    }

    /** Where the reads of a connection go, as it is now. */
    public Origin origin(Connection connection) throws SQLException {
        return origin(connection, askAsRead(connection));
    }

    public Origin origin(Connection connection, Answer reads) throws SQLException {
        return isPrimary(reads)
                ? new Origin(Origin.Kind.PRIMARY, reads.server)
                : judge(reads, ask(connection, asWrite));
    }

    /** Lets a server that is not known as the primary show that it is the next one. The connection must be in no transaction. */
    public Origin challenge(Connection connection, Origin origin) {
        return origin.kind() == Origin.Kind.OTHER && known.yieldsTo(connection, origin.server())
                ? new Origin(Origin.Kind.SUCCESSOR, origin.server())
                : origin;
    }

    private void markReadWriteSplit() {
        if (!split) {
            split = true;
            log.debug("A proxy splits reads from writes, so each load now runs in a transaction");
        }
    }

    private boolean isPrimary(Answer reads) {
        return !reads.onlyReads && known.is(reads.server);
    }

    private Origin judge(Answer reads, Answer writes) {
        Origin origin = known.judge(writes.server, writes.onlyReads);
        if (!reads.server.equals(writes.server)) {
            markReadWriteSplit();
            return new Origin(Origin.Kind.SPLIT, reads.server);
        }
        if (writes.onlyReads || origin.kind() == Origin.Kind.FORMER) {
            known.doubt();
        }
        return origin;
    }

    /** Whether there is no sign that any connection reads from another server. */
    boolean answersAll() {
        if (split) {
            warnings.once(
                    "A proxy sends reads of this database to replicas, so a value is not kept if Lockstep does not see the connection"
                            + " of its load. Let the proxy send this application's reads to the primary, and restart the application");
        }
        return !split && !known.isDoubted();
    }

    private static Answer ask(Connection connection, String query) throws SQLException {
        try (PreparedStatement statement = connection.prepareStatement(query);
                ResultSet row = statement.executeQuery()) {
            row.next();
            return new Answer(row.getString(1), row.getBoolean(2), row.getBoolean(3));
        }
    }
}
