package dev.lockstep.bench;

import com.zaxxer.hikari.HikariConfig;
import com.zaxxer.hikari.HikariDataSource;
import io.zonky.test.db.postgres.embedded.EmbeddedPostgres;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import javax.sql.DataSource;

/**
 * A table in its own PostgreSQL server, with a connection pool like an application's. Ids map to the {@link #ROWS} rows modulo that
 * number, so a benchmark can always find an id that no cache holds.
 */
final class Products implements AutoCloseable {

    static final int ROWS = 1_000;
    private static final String NAME = "0123456789".repeat(10);

    /** A step inside a transaction. */
    interface Step {
        void run(Connection transaction) throws SQLException;
    }

    private final Path folder;
    private final EmbeddedPostgres postgres;
    private final HikariDataSource pool;

    /** @param callers how many threads use it at a time */
    Products(int callers) throws IOException, SQLException {
        folder = Files.createTempDirectory("lockstep-bench-");
        postgres = EmbeddedPostgres.builder()
                .setOverrideWorkingDirectory(folder.toFile())
                .setServerConfig("synchronous_commit", "on")
                .setServerConfig("wal_level", "logical")
                .setServerConfig("shared_preload_libraries", "pg_stat_statements")
                .setServerConfig("pg_stat_statements.track_utility", "off") // it would count only some
                .setPGStartupWait(Duration.ofMinutes(1))
                .start();
        HikariConfig config = new HikariConfig();
        config.setDataSource(postgres.getPostgresDatabase());
        config.setMaximumPoolSize(callers + 4); // the caches keep some connections
        pool = new HikariDataSource(config);
        run("create extension pg_stat_statements");
        run("create table product (id int primary key, name text not null)");
        run("insert into product select id, '" + NAME + "' from generate_series(0, " + (ROWS - 1) + ") id");
    }

    DataSource pool() {
        return pool;
    }

    void run(String sql) throws SQLException {
        try (Connection connection = pool.getConnection();
                Statement statement = connection.createStatement()) {
            statement.execute(sql);
        }
    }

    String load(Connection connection, int id) throws SQLException {
        try (PreparedStatement query = connection.prepareStatement("select name from product where id = ?")) {
            query.setInt(1, id % ROWS);
            try (ResultSet row = query.executeQuery()) {
                row.next();
                return row.getString(1);
            }
        }
    }

    String load(int id) throws SQLException {
        try (Connection connection = pool.getConnection()) {
            return load(connection, id);
        }
    }

    /** Updates a name in its own transaction. */
    void change(int id, Step beforeCommit) throws SQLException {
        try (Connection transaction = pool.getConnection()) {
            transaction.setAutoCommit(false);
            try (PreparedStatement update = transaction.prepareStatement("update product set name = ? where id = ?")) {
                update.setString(1, NAME);
                update.setInt(2, id % ROWS);
                update.executeUpdate();
            }
            beforeCommit.run(transaction);
            transaction.commit();
        }
    }

    /** How many statements the server has executed, BEGIN and COMMIT aside. */
    double statements() {
        try (Connection connection = pool.getConnection();
                Statement statement = connection.createStatement();
                ResultSet row = statement.executeQuery("select sum(calls) from pg_stat_statements")) {
            row.next();
            return row.getDouble(1);
        } catch (SQLException e) {
            throw new IllegalStateException("Cannot read the statement statistics of PostgreSQL", e);
        }
    }

    @Override
    public void close() throws IOException {
        pool.close();
        postgres.close();
        Servers.deleteRecursively(folder);
    }
}
