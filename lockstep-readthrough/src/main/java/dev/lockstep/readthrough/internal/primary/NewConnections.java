package dev.lockstep.readthrough.internal.primary;

import dev.lockstep.readthrough.internal.jdbc.Database;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.HashMap;
import java.util.Map;

/**
 * Tells when it is no use to end more connections of a pool: the old ones are gone, and new ones lead to the wrong server, too. A pool
 * does not say how old a connection is, so this asks the server. Belongs to one thread at a time.
 */
final class NewConnections {

    /** More than one, since an address may lead to several servers by turns. */
    private static final int ENOUGH_NEW = 8;

    /** More than pools have. Behind a proxy, no connection may look new. */
    private static final int ENOUGH = 512;

    private final Database database;

    /** For each server, the number that a new connection would have got when the first one was counted. */
    private final Map<String, Long> newFrom = new HashMap<>(2);

    private int counted;
    private int countedNew;

    NewConnections(Database database) {
        this.database = database;
    }

    /** Counts a connection to a wrong server, and returns whether enough new ones have led to such servers. */
    boolean allLeadTo(String server, Connection connection) {
        if (isNew(server, connection)) {
            countedNew++;
        }
        return ++counted >= ENOUGH || countedNew >= ENOUGH_NEW;
    }

    private boolean isNew(String server, Connection connection) {
        try (PreparedStatement statement = connection.prepareStatement(database.sessionAndNewest());
                ResultSet row = statement.executeQuery()) {
            if (!row.next()) {
                return true;
            }
            Long from = newFrom.putIfAbsent(server, row.getLong(2));
            return from != null && row.getLong(1) > from;
        } catch (SQLException e) {
            return true; // so that the search ends soon
        }
    }
}
