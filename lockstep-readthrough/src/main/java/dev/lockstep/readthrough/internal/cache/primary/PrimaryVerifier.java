package dev.lockstep.readthrough.internal.cache.primary;

import dev.lockstep.readthrough.internal.cache.config.Warnings;
import dev.lockstep.readthrough.internal.cache.jdbc.Dialect;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Verifies that the database's primary answers the reads of a connection.
 *
 * <p>Every cache load is verified, since a server may become a replica while its connections stay open. The query looks like a plain read,
 * so that a proxy routes it like the load. A proxy that splits reads from writes may route each statement differently. Once one is
 * detected, each load is pinned to the primary by a transaction that the proxy treats as a write.
 */
public final class PrimaryVerifier {

    private static final Logger log = LoggerFactory.getLogger(PrimaryVerifier.class);

    /** With this many probes, a proxy that sends a fifth of the statements to replicas goes undetected about once in 1,000 times. */
    private static final int PROBE_COUNT = 32;

    /** @param forbidsDirtyReads false also if that is not known */
    public record ServerStatus(String server, boolean readOnly, boolean forbidsDirtyReads) {}

    public final PrimaryTracker tracker;
    /** The servers for which discarding pooled connections did not lead to the primary. Held here for callers to share. */
    public final PrimarySearch.Failures failedSearches;
    /** The start of a status query that a proxy routes like a plain read. The isolation expression is appended to it. */
    private final String readRouteQuery;
    /** A status query that a proxy routes like a write. If the two queries name different servers, a proxy splits reads from writes. */
    private final String writeRouteQuery;

    /** The complete read queries by their isolation expression, which may differ between the servers of one pool. */
    private final Map<String, String> readQueries = new ConcurrentHashMap<>();

    private final Warnings warnings = new Warnings();
    private volatile boolean readWriteSplit;

    /** Loads are probed separately, since they may use another DataSource than the cache's dedicated connection. */
    private volatile boolean loadsProbed;

    public PrimaryVerifier(PrimaryTracker tracker) {
        this.tracker = tracker;
        failedSearches = new PrimarySearch.Failures(tracker);
        Dialect dialect = tracker.dialect;
        writeRouteQuery =
                "select " + dialect.serverIdExpression() + ", " + dialect.refusesWritesExpression() + ", false";
        readRouteQuery = "select " + dialect.serverIdExpression() + ", " + dialect.mayRefuseWritesExpression() + ", ";
    }

    /**
     * Probes for a proxy that routes each statement separately, and returns whether one is known. Behind such a proxy, a load's check could
     * reach the primary while the load itself reaches a replica.
     */
    public boolean detectReadWriteSplit(Connection connection) throws SQLException {
        String writeServer = queryStatus(connection, writeRouteQuery).server;
        for (int i = 0; i < PROBE_COUNT && !readWriteSplit; i++) {
            String readServer = queryReadRoute(connection).server;
            if (!readServer.equals(writeServer)) {
                // A pooler may have moved the connection to a new primary.
                writeServer = queryStatus(connection, writeRouteQuery).server;
                if (!readServer.equals(writeServer)) {
                    markReadWriteSplit();
                }
            }
        }
        return readWriteSplit;
    }

    /** Whether a proxy was seen to send reads to other servers than writes. */
    public boolean isReadWriteSplit() {
        return readWriteSplit;
    }

    /** Prepares a connection in autocommit for a load, and returns the server that will answer, with its role. May begin a transaction. */
    public ReadOrigin prepareForLoad(Connection connection) throws SQLException {
        if (!loadsProbed) {
            detectReadWriteSplit(connection);
            loadsProbed = true;
        }
        if (readWriteSplit) {
            return pinToPrimary(connection);
        }
        ServerStatus readRoute = queryReadRoute(connection);
        if (isPrimary(readRoute)) {
            return new ReadOrigin(ReadOrigin.Kind.PRIMARY, readRoute.server);
        }
        // Reads do not reach the known primary. Pinning shows whether writes go elsewhere. If they do not, no proxy
        // splits them, so undo it: the server is a replica, a former primary, or a new one.
        ReadOrigin pinned = pinToPrimary(connection);
        if (pinned.server().equals(readRoute.server)) {
            connection.rollback();
            connection.setAutoCommit(true);
            return checkForSuccessor(connection, pinned);
        }
        markReadWriteSplit();
        return pinned;
    }

    /** Makes a proxy treat the connection's transaction as a write. Begins one if there is none. */
    public ReadOrigin pinToPrimary(Connection connection) throws SQLException {
        connection.setAutoCommit(false);
        ServerStatus writeRoute = queryStatus(connection, writeRouteQuery);
        return recordAndClassify(queryReadRoute(connection), writeRoute);
    }

    public ServerStatus queryReadRoute(Connection connection) throws SQLException {
        String isolation = tracker.dialect.forbidsDirtyReadsExpression(connection);
        return queryStatus(connection, readQueries.computeIfAbsent(isolation, readRouteQuery::concat));
    }

    /** Where the reads of a connection go, as it is now. */
    public ReadOrigin originOf(Connection connection) throws SQLException {
        return originOf(connection, queryReadRoute(connection));
    }

    public ReadOrigin originOf(Connection connection, ServerStatus readRoute) throws SQLException {
        return isPrimary(readRoute)
                ? new ReadOrigin(ReadOrigin.Kind.PRIMARY, readRoute.server)
                : recordAndClassify(readRoute, queryStatus(connection, writeRouteQuery));
    }

    /** Checks whether an unknown server is the new primary. The connection must not be in a transaction. */
    public ReadOrigin checkForSuccessor(Connection connection, ReadOrigin origin) {
        return origin.kind() == ReadOrigin.Kind.OTHER && tracker.tryAcceptSuccessor(connection, origin.server())
                ? new ReadOrigin(ReadOrigin.Kind.SUCCESSOR, origin.server())
                : origin;
    }

    private void markReadWriteSplit() {
        if (!readWriteSplit) {
            readWriteSplit = true;
            log.debug("Detected a read/write-splitting database proxy; cache loaders now run in a transaction to reach"
                    + " the primary");
        }
    }

    private boolean isPrimary(ServerStatus readRoute) {
        return !readRoute.readOnly && tracker.isPrimary(readRoute.server);
    }

    private ReadOrigin recordAndClassify(ServerStatus readRoute, ServerStatus writeRoute) {
        ReadOrigin origin = tracker.classify(writeRoute.server, writeRoute.readOnly);
        if (!readRoute.server.equals(writeRoute.server)) {
            markReadWriteSplit();
            return new ReadOrigin(ReadOrigin.Kind.SPLIT_BY_PROXY, readRoute.server);
        }
        // Other pooled connections may lead to this server too. The tracker assumes so for an hour.
        if (writeRoute.readOnly || origin.kind() == ReadOrigin.Kind.FORMER_PRIMARY) {
            tracker.suspectReplicaConnections();
        }
        return origin;
    }

    /** Whether there is no sign that any connection reads from another server. */
    boolean allReadsReachPrimary() {
        if (readWriteSplit) {
            warnings.warnOnce("A database proxy routes reads to replicas. Lockstep caches only values that it can"
                    + " verify came from the primary, so the hit rate may be low. Configure the proxy to send this"
                    + " application's reads to the primary, and restart the application");
        }
        return !readWriteSplit && !tracker.areReplicaConnectionsSuspected();
    }

    private static ServerStatus queryStatus(Connection connection, String query) throws SQLException {
        try (PreparedStatement statement = connection.prepareStatement(query);
                ResultSet row = statement.executeQuery()) {
            row.next();
            return new ServerStatus(row.getString(1), row.getBoolean(2), row.getBoolean(3));
        }
    }
}
