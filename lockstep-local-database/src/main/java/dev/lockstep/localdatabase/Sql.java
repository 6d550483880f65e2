package dev.lockstep.localdatabase;

import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;

/** Runs SQL statements on a new JDBC connection each time. */
final class Sql {

    private Sql() {}

    /** Runs all statements, and returns the rows of their results. */
    static List<List<String>> rows(String url, String... statements) throws SQLException {
        List<List<String>> rows = new ArrayList<>();
        try (Connection connection = DriverManager.getConnection(url);
                Statement statement = connection.createStatement()) {
            for (String sql : statements) {
                if (statement.execute(sql)) {
                    ResultSet result = statement.getResultSet();
                    while (result.next()) {
                        List<String> row = new ArrayList<>();
                        for (int i = 1; i <= result.getMetaData().getColumnCount(); i++) {
                            row.add(String.valueOf(result.getString(i)));
                        }
                        rows.add(row);
                    }
                }
            }
        }
        return rows;
    }

    /** As {@link #rows}, where no failure is expected. */
    static List<List<String>> run(String url, String... statements) {
        try {
            return rows(url, statements);
        } catch (SQLException e) {
            throw new IllegalStateException(
                    "Cannot execute " + List.of(statements) + " on " + url + ": " + e.getMessage(), e);
        }
    }
}
