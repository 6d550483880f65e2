package dev.lockstep.drill;

import dev.lockstep.localdatabase.DatabasePair;
import dev.lockstep.readthrough.CachedDatabase;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URLClassLoader;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.Driver;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.ServiceLoader;
import java.util.Set;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** The database servers of a drill, with the tables of Lockstep and the rows of all caches. */
final class DrillDatabase implements AutoCloseable {
    private static final Set<Path> DRIVERS = new HashSet<>();

    private final DatabaseSetup setup;
    private final @Nullable OlderRelease older;
    private final DatabasePair pair;

    private DrillDatabase(DatabaseSetup setup) {
        this.setup = setup;
        older = setup.olderRelease() == null ? null : new OlderRelease(setup.olderRelease());
        if (setup.driver() != null) {
            register(setup.driver());
        }
        if (setup.databaseBin() != null) {
            pair = DatabasePair.of(setup.databaseBin());
        } else if (setup.pgpoolBin() != null) {
            pair = DatabasePair.behindPgpool(setup.pgpoolBin());
        } else {
            pair = DatabasePair.postgresql();
        }
    }

    /** Starts the servers on free ports. */
    static DrillDatabase start(DatabaseSetup setup, int caches) {
        DrillDatabase database = new DrillDatabase(setup);
        try {
            database.createTables(caches);
            return database;
        } catch (RuntimeException e) {
            database.close();
            throw e;
        }
    }

    /** Registers the jar's drivers behind proxies, because DriverManager offers only drivers whose class the caller can load. */
    private static synchronized void register(Path jar) {
        if (DRIVERS.contains(jar)) {
            return;
        }
        ClassLoader loader = new URLClassLoader(Reflection.jar(jar), DrillDatabase.class.getClassLoader());
        try {
            for (Driver driver : ServiceLoader.load(Driver.class, loader)) {
                if (loader.equals(driver.getClass().getClassLoader())) {
                    DriverManager.registerDriver(Reflection.proxy(
                            Driver.class, (proxy, method, arguments) -> Reflection.invoke(method, driver, arguments)));
                }
            }
        } catch (SQLException e) {
            throw new IllegalStateException("Cannot register the driver in " + jar + ": " + e.getMessage(), e);
        }
        DRIVERS.add(jar);
    }

    private void createTables(int caches) {
        try {
            Class<?> release = older == null ? CachedDatabase.class : older.its(CachedDatabase.class);
            String script = Reflection.call(release, "migration", DataSources.none(url()))
                    .toString()
                    .replaceAll("(?m)^--.*$", "");
            List<String> statements = new ArrayList<>(List.of(script.split(";", -1)));
            statements.removeIf(String::isBlank);
            statements.add(Items.TABLE);
            IntStream.range(0, caches)
                    .forEach(cache -> statements.add(items(cache).insertion()));
            pair.run(statements.toArray(String[]::new));
        } catch (Exception e) {
            throw new IllegalStateException("The database does not take its tables: " + e.getMessage(), e);
        }
    }

    Items items(int cache) {
        return new Items(cache, pair.primary().isMysql());
    }

    /** The release that shares the database with this one, if any. */
    @Nullable
    OlderRelease older() {
        return older;
    }

    /** The address that applications use. */
    String url() {
        return pair.url();
    }

    /** A direct connection to the primary, which has the true values. */
    Connection primary() throws SQLException {
        return DriverManager.getConnection(pair.primary().url(DatabasePair.DATABASE));
    }

    /** Returns when the database accepts writes again. */
    void suffer(DatabaseFault fault) {
        switch (fault) {
            case END_CONNECTIONS -> pair.endConnections();
            case RESTART -> pair.restart();
            case SWITCHOVER -> pair.switchOver();
        }
    }

    /** The product and its version, such as {@code PostgreSQL 14.22}. */
    String version() {
        try (Connection connection = primary()) {
            return connection.getMetaData().getDatabaseProductName() + " "
                    + connection.getMetaData().getDatabaseProductVersion().replaceFirst("[ -].*", "")
                    + (setup.pgpoolBin() == null ? "" : " behind Pgpool-II");
        } catch (SQLException e) {
            throw new IllegalStateException("The database does not answer: " + e.getMessage(), e);
        }
    }

    @Override
    public void close() {
        try (older) {
            pair.close();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
