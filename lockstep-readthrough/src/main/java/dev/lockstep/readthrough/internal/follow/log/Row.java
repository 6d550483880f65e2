package dev.lockstep.readthrough.internal.follow.log;

import dev.lockstep.readthrough.internal.follow.rule.SqlIdentifier;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** One row of a query's result, as text. Column indexes start at 0. */
public record Row(List<@Nullable String> columns) {

    /** Lets users filter the recurring queries out of an SQL log. A replication command must not begin with it. */
    public static final String TAG = "/* lockstep_follow */ ";

    /** Runs statements, and returns the first result set. Users' text goes only into the parameters. */
    public static List<Row> queryAll(Connection connection, String sql, String... parameters) throws SQLException {
        try (PreparedStatement statement = connection.prepareStatement(TAG + sql)) {
            for (int i = 0; i < parameters.length; i++) {
                statement.setString(i + 1, parameters[i]);
            }
            boolean hasRows = statement.execute();
            while (!hasRows && statement.getUpdateCount() != -1) {
                hasRows = statement.getMoreResults();
            }
            return hasRows ? read(statement.getResultSet()) : List.of();
        }
    }

    /** The first row of a query that has one. */
    public static Row queryOne(Connection connection, String sql, String... parameters) throws SQLException {
        return first(queryAll(connection, sql, parameters), sql);
    }

    public static Row first(List<Row> rows, String sql) throws SQLException {
        if (rows.isEmpty()) {
            throw new SQLException("Query returned no rows: " + sql);
        }
        return rows.get(0);
    }

    /** For a statement that cannot be prepared, or that has a quoted name in which a driver might look for parameters. */
    public static List<Row> executeUnprepared(Connection connection, String sql) throws SQLException {
        try (Statement statement = connection.createStatement()) {
            statement.setEscapeProcessing(false);
            return statement.execute(sql) ? read(statement.getResultSet()) : List.of();
        }
    }

    private static List<Row> read(ResultSet result) throws SQLException {
        List<Row> rows = new ArrayList<>();
        while (result.next()) {
            List<@Nullable String> columns = new ArrayList<>();
            for (int i = 1; i <= result.getMetaData().getColumnCount(); i++) {
                columns.add(result.getString(i));
            }
            rows.add(new Row(columns));
        }
        return rows;
    }

    /** Empty for null. */
    public String text(int index) {
        return Objects.toString(columns.get(index), "");
    }

    public boolean isTrue(int index) {
        return Set.of("t", "true", "1", "on").contains(text(index).toLowerCase(Locale.ROOT));
    }

    /** The row whose text in this column is the name that the user means; null if there is none. */
    public static @Nullable Row findByName(List<Row> rows, int index, SqlIdentifier name, boolean likePostgresql) {
        String resolvedName =
                name.resolveAmong(rows.stream().map(row -> row.text(index)).toList(), likePostgresql);
        return rows.stream()
                .filter(row -> row.text(index).equals(resolvedName))
                .findFirst()
                .orElse(null);
    }
}
