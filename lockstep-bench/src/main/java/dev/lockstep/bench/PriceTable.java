package dev.lockstep.bench;

import com.zaxxer.hikari.HikariDataSource;
import dev.lockstep.localdatabase.LocalDatabase;
import dev.lockstep.readthrough.CacheSpec;
import dev.lockstep.readthrough.CachedDatabase;
import dev.lockstep.readthrough.ReadThrough;
import dev.lockstep.readthrough.ValueCodec;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import javax.sql.DataSource;

/**
 * A benchmark's table of prices, on a local database server whose change log (WAL or binlog) can be read. The server is PostgreSQL, or the
 * MySQL that {@code -Dlockstep.database-bin} names.
 */
final class PriceTable implements AutoCloseable {

    private final LocalDatabase server;
    private final HikariDataSource pool;

    /** @param rows at least 100; their ids begin with 0 */
    PriceTable(int rows) throws SQLException {
        String program = System.getProperty("lockstep.database-bin", "");
        server = program.isEmpty() ? LocalDatabase.postgresql() : LocalDatabase.of(Path.of(program));
        pool = pool(url());
        try (Connection any = DriverManager.getConnection(server.url(""));
                Statement statement = any.createStatement()) {
            statement.execute("create database shop");
        }
        for (String sql : CachedDatabase.migration(pool)
                .replaceAll("(?m)^--.*$", "")
                .strip()
                .split(";", 0)) {
            run(sql);
        }
        run("create table product (id int primary key, price int not null)");
        run("insert into product with recursive n (i) as (select 0 union all select i + 1 from n where i < 99)"
                + " select i, 0 from n");
        for (int count = 100; count < rows; count *= 2) {
            run("insert into product select id + " + count + ", 0 from product where id < " + (rows - count));
        }
        if (!server.isMysql()) {
            run("create publication lockstep for table product");
        }
    }

    static HikariDataSource pool(String url) {
        HikariDataSource pool = new HikariDataSource();
        pool.setJdbcUrl(url);
        pool.setMaximumPoolSize(4);
        return pool;
    }

    /** A cache of the prices that is invalidated from the database's log, with the default staleness bound. */
    static ReadThrough<Integer, String> cache(CachedDatabase database) throws SQLException {
        return database.cache(
                "prices",
                (connection, id) -> queryString(connection, "select price from product where id = " + id),
                CacheSpec.of(ValueCodec.text()).follow("product(id)"));
    }

    private static String queryString(Connection connection, String query) throws SQLException {
        try (Statement statement = connection.createStatement();
                ResultSet row = statement.executeQuery(query)) {
            row.next();
            return row.getString(1);
        }
    }

    String url() {
        return server.url("shop");
    }

    DataSource pool() {
        return pool;
    }

    String version() throws SQLException {
        try (Connection connection = pool.getConnection()) {
            DatabaseMetaData metadata = connection.getMetaData();
            return metadata.getDatabaseProductName() + " "
                    + metadata.getDatabaseProductVersion().replaceFirst("[ -].*", "");
        }
    }

    /** Changes the rows from one id to just before another, in one transaction. */
    void updateRows(int from, int to) {
        run("update product set price = price + 1 where id >= " + from + " and id < " + to);
    }

    /** Drops the replication slots that a killed log reader has left. Returns false while one is still in use. */
    boolean dropSlots() {
        if (server.isMysql()) {
            return true;
        }
        run("select pg_drop_replication_slot(slot_name) from pg_replication_slots where not active");
        try (Connection connection = pool.getConnection()) {
            return queryString(connection, "select count(*) from pg_replication_slots")
                    .equals("0");
        } catch (SQLException e) {
            throw new IllegalStateException(e);
        }
    }

    private void run(String sql) {
        try (Connection connection = pool.getConnection();
                Statement statement = connection.createStatement()) {
            statement.execute(sql);
        } catch (SQLException e) {
            throw new IllegalStateException("The database rejected the statement: " + sql, e);
        }
    }

    @Override
    public void close() {
        pool.close();
        server.close();
    }
}
