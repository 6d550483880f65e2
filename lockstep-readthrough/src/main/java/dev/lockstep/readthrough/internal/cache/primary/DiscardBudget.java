package dev.lockstep.readthrough.internal.cache.primary;

import dev.lockstep.readthrough.internal.cache.jdbc.Dialect;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.HashMap;
import java.util.Map;

/**
 * Limits how many pooled connections are discarded in search of the database's primary. Discarding is pointless once newly opened
 * connections lead to the wrong server too. Pools do not expose a connection's age, so it is queried from the server. Not thread-safe.
 */
final class DiscardBudget {

    /** Allows several new connections, since an address may rotate among servers. */
    private static final int MAX_NEW_CONNECTIONS = 8;

    /** An overall limit, above usual pool sizes, since behind a proxy every session may appear old. */
    private static final int MAX_CONNECTIONS = 512;

    private final Dialect dialect;

    /** For each server, the sequence number of its newest session at the first check. Later sessions count as new. */
    private final Map<String, Long> baselineSessionByServer = new HashMap<>(2);

    private int connectionCount;
    private int newConnectionCount;

    DiscardBudget(Dialect dialect) {
        this.dialect = dialect;
    }

    /** Counts a connection to a wrong server, and returns whether either limit is reached. */
    boolean countAndCheckExhausted(String server, Connection connection) {
        if (isNew(server, connection)) {
            newConnectionCount++;
        }
        return ++connectionCount >= MAX_CONNECTIONS || newConnectionCount >= MAX_NEW_CONNECTIONS;
    }

    private boolean isNew(String server, Connection connection) {
        try (PreparedStatement statement = connection.prepareStatement(dialect.sessionSequenceQuery());
                ResultSet row = statement.executeQuery()) {
            if (!row.next()) {
                return true;
            }
            // Column 1 is this session's sequence number, and column 2 the server's newest.
            Long baselineSession = baselineSessionByServer.putIfAbsent(server, row.getLong(2));
            return baselineSession != null && row.getLong(1) > baselineSession;
        } catch (SQLException e) {
            return true; // so that the search ends soon
        }
    }
}
