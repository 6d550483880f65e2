package dev.lockstep.drill.internal.database;

import com.zaxxer.hikari.HikariDataSource;
import com.zaxxer.hikari.util.DriverDataSource;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Properties;
import java.util.concurrent.TimeUnit;
import javax.sql.DataSource;

/** Creates the JDBC data sources of an application process in a database drill. */
final class DataSources {
    private static final int MAX_CONNECT_ATTEMPTS = 200;
    private static final long RETRY_DELAY_MILLIS = 100;

    private DataSources() {}

    /** Opens a new connection each time. */
    static DataSource unpooled(String url) {
        return new DriverDataSource(url, null, new Properties(), null, null);
    }

    /** A HikariCP pool with a maximum size, and otherwise default settings. */
    static HikariDataSource pooled(String url) {
        DataSource source = unpooled(url);
        HikariDataSource pool = new HikariDataSource();
        pool.setMaximumPoolSize(DatabaseWorkload.CONNECTIONS);
        pool.setDataSource(Reflection.proxy(
                DataSource.class,
                (_, method, arguments) -> method.getName().equals("getConnection")
                        ? connect(source)
                        : Reflection.invoke(method, source, arguments)));
        return pool;
    }

    /** Retries at a steady pace. HikariCP would double its pauses up to 5 s, and luck would decide which pool is back first. */
    private static Connection connect(DataSource source) throws SQLException, InterruptedException {
        for (int i = 1; i < MAX_CONNECT_ATTEMPTS; i++) {
            try {
                return source.getConnection();
            } catch (SQLException _) {
                TimeUnit.MILLISECONDS.sleep(RETRY_DELAY_MILLIS);
            }
        }
        return source.getConnection();
    }
}
