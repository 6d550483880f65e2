package dev.lockstep.drill.internal.database;

import com.zaxxer.hikari.HikariDataSource;
import com.zaxxer.hikari.util.DriverDataSource;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Properties;
import java.util.concurrent.TimeUnit;
import javax.sql.DataSource;

/** The data sources of one application process. */
final class DataSources {
    private static final int TRIES = 200;
    private static final long PAUSE_MILLIS = 100;

    private DataSources() {}

    /** Opens a new connection each time. */
    static DataSource none(String url) {
        return new DriverDataSource(url, null, new Properties(), null, null);
    }

    /** HikariCP with a limit, and otherwise with its defaults. */
    static HikariDataSource limited(String url) {
        DataSource source = none(url);
        HikariDataSource pool = new HikariDataSource();
        pool.setMaximumPoolSize(DatabaseWorkload.CONNECTIONS);
        pool.setDataSource(Reflection.proxy(
                DataSource.class,
                (proxy, method, arguments) -> method.getName().equals("getConnection")
                        ? connect(source)
                        : Reflection.invoke(method, source, arguments)));
        return pool;
    }

    /** Retries at a steady pace. HikariCP would double its pauses up to 5 s, and luck would decide which pool is back first. */
    private static Connection connect(DataSource source) throws SQLException, InterruptedException {
        for (int i = 1; i < TRIES; i++) {
            try {
                return source.getConnection();
            } catch (SQLException e) {
                TimeUnit.MILLISECONDS.sleep(PAUSE_MILLIS);
            }
        }
        return source.getConnection();
    }
}
