package dev.lockstep.readthrough;

import static org.awaitility.Awaitility.await;

import com.zaxxer.hikari.HikariConfig;
import com.zaxxer.hikari.HikariDataSource;
import dev.lockstep.localdatabase.LocalDatabase;
import dev.lockstep.readthrough.internal.cache.jdbc.Dialect;
import dev.lockstep.readthrough.internal.cache.jdbc.Sql;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * A database of its own for each class of tests, with the tables of Lockstep.
 *
 * <p>PostgreSQL and H2, or else the one that {@code -Dlockstep.jdbc-url} names (for one class at a time, in a schema that may
 * be changed), or a server of MariaDB or MySQL by its program, {@code -Dlockstep.database-bin}.
 */
public final class TestDatabase {

    private static final AtomicInteger NUMBER = new AtomicInteger();
    private static LocalDatabase server;

    public final Dialect kind;
    final String url;

    TestDatabase(String url) {
        this.url = url;
        try (Connection connection = open()) {
            kind = Dialect.of(connection);
        } catch (SQLException e) {
            throw new IllegalStateException(url, e);
        }
        migrate();
    }

    /** Those that this run tests; a source of arguments. */
    static Stream<TestDatabase> all() {
        String url = System.getProperty("lockstep.jdbc-url", "");
        Stream<Supplier<TestDatabase>> all = !url.isEmpty()
                ? Stream.of(() -> new TestDatabase(url))
                : program().isEmpty()
                        ? Stream.of(TestDatabase::onServer, TestDatabase::h2)
                        : Stream.of(TestDatabase::onServer);
        return all.map(Supplier::get);
    }

    /** The server of MariaDB or MySQL that this run tests; empty if it is PostgreSQL. */
    public static String program() {
        return System.getProperty("lockstep.database-bin", "");
    }

    /** @param options for MariaDB or MySQL */
    static LocalDatabase newServer(String... options) {
        return program().isEmpty()
                ? LocalDatabase.postgresql()
                : LocalDatabase.of(Path.of(program()).toAbsolutePath(), options);
    }

    /** Lets the server's first second pass before the crash, since two starts of MySQL in the same second look like one. */
    static void crashAndRestart(LocalDatabase server) throws SQLException {
        if (server.isMysql()) {
            try (Connection own = DriverManager.getConnection(server.url("mysql"))) {
                String start = Dialect.of(own).startTimeQuery();
                await().until(() -> Sql.queryBoolean(own, "unix_timestamp() > (" + start + ")"));
            }
        }
        server.crash();
        server.start();
    }

    private static synchronized LocalDatabase server() {
        if (server == null) {
            server = newServer();
            Runtime.getRuntime().addShutdownHook(new Thread(server::close));
        }
        return server;
    }

    static TestDatabase onServer() {
        return new TestDatabase(emptyOnServer());
    }

    /** The address of a new database without any tables, on the server that all tests of this JVM share. */
    public static String emptyOnServer() {
        LocalDatabase server = server();
        String name = "test" + NUMBER.incrementAndGet();
        runAt(server.url(server.isMysql() ? "" : "postgres"), "create database " + name);
        return server.url(name);
    }

    public static TestDatabase h2() {
        return new TestDatabase("jdbc:h2:mem:test" + NUMBER.incrementAndGet() + ";DB_CLOSE_DELAY=-1");
    }

    /** A pool of so many connections, to be closed by its user. */
    public HikariDataSource pool(int connections) {
        HikariConfig config = new HikariConfig();
        config.setJdbcUrl(url);
        config.setMaximumPoolSize(connections);
        return new HikariDataSource(config);
    }

    public Connection open() throws SQLException {
        return DriverManager.getConnection(url);
    }

    /** The same database as another user sees it. */
    public Connection openAs(String user) throws SQLException {
        return kind == Dialect.H2
                ? DriverManager.getConnection(url.replaceFirst(";.*", ""), user, "") // the rest is for its owner
                : DriverManager.getConnection(url.replaceFirst("user=\\w+", "user=" + user));
    }

    public void migrate() {
        runAt(url, statements(kind.migration()).toArray(String[]::new));
    }

    public void run(String... statements) {
        runAt(url, statements);
    }

    public static void runAt(String url, String... statements) {
        try (Connection connection = DriverManager.getConnection(url);
                Statement statement = connection.createStatement()) {
            for (String sql : statements) {
                statement.execute(sql);
            }
        } catch (SQLException e) {
            throw new IllegalStateException(String.join("; ", List.of(statements)), e);
        }
    }

    /** Cuts a script as simple tools do: at each semicolon. */
    public static List<String> statements(String script) {
        return Stream.of(script.replaceAll("(?m)^--.*$", "").split(";", -1))
                .map(String::strip)
                .filter(sql -> !sql.isEmpty())
                .toList();
    }

    @Override
    public String toString() {
        return kind.toString();
    }
}
