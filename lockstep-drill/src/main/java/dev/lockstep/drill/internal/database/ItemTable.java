package dev.lockstep.drill.internal.database;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * JDBC access to the rows behind one cache of a database drill. Each row has a version ({@code number}) and the ID of the transaction that
 * wrote it ({@code writer}).
 *
 * @param cache the cache's index
 * @param table the table's name. All caches share one, except a cache that follows the replication log: the writes of the others would
 *     invalidate its keys
 */
record ItemTable(int cache, boolean isMysql, String table) {

    static final String FOLLOWED_TABLE = "followed_item";

    /** How many rows each cache has, from 0. */
    static final int ROW_COUNT = 40;

    /** An extra row, which only the warm-up uses. */
    static final int WARM_UP_ROW = ROW_COUNT;

    static final List<Integer> ALL_ROWS = IntStream.range(0, ROW_COUNT).boxed().toList();

    /** A row's version, and whether a replica returned it. */
    record LoadedRow(RowVersion version, boolean fromReplica) {}

    String createTableSql() {
        return "create table if not exists " + table
                + " (cache int, id int, number bigint not null, writer bigint not null," + " primary key (cache, id))";
    }

    String insertRowsSql() {
        return IntStream.rangeClosed(0, WARM_UP_ROW)
                .mapToObj(row -> "(" + cache + ", " + row + ", " + RowVersion.FIRST.number() + ", "
                        + RowVersion.FIRST.writer() + ")")
                .collect(Collectors.joining(", ", "insert into " + table + " values ", ""));
    }

    LoadedRow load(Connection database, int row) throws SQLException {
        // Not pg_is_in_recovery(): Pgpool-II sends a query with a volatile function to the primary.
        String isReplicaSql = isMysql ? "@@read_only" : "current_setting('in_hot_standby') = 'on'";
        if (!table.equals(FOLLOWED_TABLE)) {
            return load(database, row, isReplicaSql);
        }
        // A followed cache would keep the result of that expression only for the bound, and it does not observe this
        // connection.
        RowVersion version = load(database, row, "false").version();
        try (Statement statement = database.getMetaData().getConnection().createStatement()) {
            ResultSet resultSet = statement.executeQuery("select " + isReplicaSql);
            return new LoadedRow(version, resultSet.next() && resultSet.getBoolean(1));
        }
    }

    private LoadedRow load(Connection database, int row, String isReplicaSql) throws SQLException {
        try (PreparedStatement query = database.prepareStatement(
                "select number, writer, " + isReplicaSql + " from " + table + " where cache = ? and id = ?")) {
            query.setInt(1, cache);
            query.setInt(2, row);
            ResultSet resultSet = query.executeQuery();
            resultSet.next();
            return new LoadedRow(new RowVersion(resultSet.getLong(1), resultSet.getLong(2)), resultSet.getBoolean(3));
        }
    }

    /** The current versions of all rows except the warm-up row. */
    Map<Integer, RowVersion> loadAll(Connection database) throws SQLException {
        Map<Integer, RowVersion> versions = new HashMap<>();
        try (PreparedStatement query =
                database.prepareStatement("select id, number, writer from " + table + " where cache = ? and id < ?")) {
            query.setInt(1, cache);
            query.setInt(2, ROW_COUNT);
            ResultSet resultSet = query.executeQuery();
            while (resultSet.next()) {
                versions.put(resultSet.getInt(1), new RowVersion(resultSet.getLong(2), resultSet.getLong(3)));
            }
        }
        return versions;
    }

    /** Writes the next versions of the rows, which other transactions see only after the commit. Locks the rows in the given order. */
    Map<Integer, RowVersion> update(Connection transaction, List<Integer> rows, long transactionId)
            throws SQLException {
        try (PreparedStatement update = transaction.prepareStatement(
                "update " + table + " set number = number + 1, writer = ? where cache = ? and id = ?")) {
            for (int row : rows) {
                update.setLong(1, transactionId);
                update.setInt(2, cache);
                update.setInt(3, row);
                update.addBatch();
            }
            update.executeBatch();
        }
        Map<Integer, RowVersion> newVersions = loadAll(transaction);
        newVersions.keySet().retainAll(rows);
        return newVersions;
    }
}
