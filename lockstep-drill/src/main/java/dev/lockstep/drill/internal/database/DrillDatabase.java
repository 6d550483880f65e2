package dev.lockstep.drill.internal.database;

import dev.lockstep.drill.DatabaseFault;
import dev.lockstep.drill.DatabaseSetup;
import dev.lockstep.drill.PodFault;
import dev.lockstep.drill.internal.faults.DrillRunner;
import dev.lockstep.drill.internal.faults.Waiter;
import dev.lockstep.localdatabase.DatabasePair;
import dev.lockstep.localdatabase.DatabaseRoute;
import dev.lockstep.readthrough.CachedDatabase;
import java.net.URLClassLoader;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.Driver;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.ServiceLoader;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.LongSupplier;
import java.util.stream.Stream;

/**
 * The database primary and replica of a drill, with Lockstep's tables and the rows of all caches. Each pod connects through its own route:
 * a proxy address that a fault can cut, or leave pointing at a former primary.
 */
final class DrillDatabase implements DrillRunner.Resource {
    private static final Set<Path> REGISTERED_DRIVER_JARS = new HashSet<>();

    /**
     * How long a route keeps pointing at the former primary. This exceeds both the replica's lag and the time for which a process trusts
     * the cache state that it last read from the database.
     */
    private static final Duration STALE_ADDRESS_DURATION = Duration.ofSeconds(3);

    /**
     * How long a fault holds commits in the state where they are in the replication log, but not yet visible to queries. A cache that is
     * invalidated from the log could then reload the old row and keep it. The hold is shorter than that cache's staleness bound, because
     * expiring values would hide such a bug.
     */
    private static final Duration COMMIT_HOLD_DURATION = Duration.ofSeconds(1);

    private final DatabaseSetup setup;
    private final DatabasePair pair;
    /** The last entry stands for the baseline writers, which use no cache. */
    private final List<CacheUnderTest> cachesUnderTest;

    private final List<DatabaseRoute> routes = new ArrayList<>();
    /** The replication log is read through separate routes, so that it can be cut off alone. */
    private final List<DatabaseRoute> logRoutes = new ArrayList<>();

    private final List<PodFault> staleAddresses = new CopyOnWriteArrayList<>();

    private DrillDatabase(DatabaseSetup setup, List<CacheUnderTest> caches) {
        this.setup = setup;
        cachesUnderTest =
                Stream.concat(caches.stream(), Stream.of(CacheUnderTest.NONE)).toList();
        if (setup.driver() != null) {
            registerDriver(setup.driver());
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
    static DrillDatabase start(DatabaseSetup setup, List<CacheUnderTest> caches) {
        DrillDatabase database = new DrillDatabase(setup, caches);
        try {
            database.createTables();
            // Pods are numbered from 1, and FOLLOWER_POD is the highest number.
            for (int pod = 0; pod < Pods.FOLLOWER_POD; pod++) {
                database.routes.add(database.pair.route());
                database.logRoutes.add(database.pair.route());
            }
            return database;
        } catch (RuntimeException e) {
            database.close();
            throw e;
        }
    }

    /** Registers the jar's drivers behind proxies, because DriverManager offers only drivers whose class the caller can load. */
    static synchronized void registerDriver(Path jar) {
        if (REGISTERED_DRIVER_JARS.contains(jar)) {
            return;
        }
        ClassLoader loader = new URLClassLoader(Reflection.jarUrls(jar), DrillDatabase.class.getClassLoader());
        try {
            for (Driver driver : ServiceLoader.load(Driver.class, loader)) {
                if (loader.equals(driver.getClass().getClassLoader())) {
                    DriverManager.registerDriver(Reflection.proxy(
                            Driver.class, (_, method, arguments) -> Reflection.invoke(method, driver, arguments)));
                }
            }
        } catch (SQLException e) {
            throw new IllegalStateException("Cannot register the driver in " + jar + ": " + e.getMessage(), e);
        }
        REGISTERED_DRIVER_JARS.add(jar);
    }

    private void createTables() {
        try {
            String script =
                    CachedDatabase.migration(DataSources.unpooled(pair.url())).replaceAll("(?m)^--.*$", "");
            List<String> statements = new ArrayList<>(List.of(script.split(";", -1)));
            statements.removeIf(String::isBlank);
            for (int cache = 0; cache < cachesUnderTest.size(); cache++) {
                statements.addAll(
                        List.of(table(cache).createTableSql(), table(cache).insertRowsSql()));
            }
            // PostgreSQL needs a publication to stream the changes of a table.
            if (setup.follow() && !pair.primary().isMysql()) {
                statements.add("create publication lockstep for table " + ItemTable.FOLLOWED_TABLE);
            }
            pair.run(statements.toArray(String[]::new));
        } catch (SQLException | RuntimeException e) {
            throw new IllegalStateException("Cannot create the drill's tables: " + e.getMessage(), e);
        }
    }

    private ItemTable table(int cache) {
        return cachesUnderTest.get(cache).table(cache, pair.primary().isMysql());
    }

    /** The libraries that pods need to read the binlog of MySQL or MariaDB; empty if they do not read it. */
    List<Path> extraPodJars() {
        return setup.follow() && setup.driver() != null ? BinlogJars.findNextTo(setup.driver()) : List.of();
    }

    /** What the pod with this number is started with. */
    CacheProgram.Setup podSetup(int pod, long seed, String redisUri) {
        return new CacheProgram.Setup(
                pod,
                seed,
                cachesUnderTest,
                redisUri,
                route(pod).url(),
                logRoutes.get(pod - 1).url(),
                pair.primary().isMysql(),
                Objects.toString(setup.driver(), null));
    }

    /** The address through which this pod reaches the database. */
    DatabaseRoute route(int pod) {
        return routes.get(pod - 1);
    }

    /** The addresses through which the pods read the log. */
    List<DatabaseRoute> logRoutes() {
        return logRoutes;
    }

    /** Makes commits wait for a synchronous replica for a while, and returns when they are released. */
    void holdCommitsBriefly() {
        pair.primary().holdCommits(true);
        try {
            Waiter.sleep(COMMIT_HOLD_DURATION);
        } finally {
            pair.primary().holdCommits(false);
        }
    }

    /** A direct connection to the primary, which has the true values. */
    private Connection connectToPrimary() throws SQLException {
        return DriverManager.getConnection(pair.primary().url(DatabasePair.DATABASE));
    }

    /** The rows of a cache as the primary has them; none if it does not answer. */
    Map<Integer, RowVersion> readRows(int cache) {
        try (Connection connection = connectToPrimary()) {
            return table(cache).loadAll(connection);
        } catch (SQLException _) {
            return Map.of(); // the missing rows make the drill's result inconclusive
        }
    }

    DatabasePair pair() {
        return pair;
    }

    /** Promotes the replica, and returns when the database accepts the writes of every pod again. */
    void switchOver(long seed, LongSupplier nanoClock) {
        if (setup.faults().contains(DatabaseFault.STALE_ADDRESS) && setup.pgpoolBin() == null) {
            int podInTurn = 1 + Math.floorMod(seed + staleAddresses.size(), DatabaseWorkload.PODS);
            switchOverWithStaleRoute(podInTurn, nanoClock);
        } else {
            pair.switchOver();
        }
    }

    private void switchOverWithStaleRoute(int pod, LongSupplier nanoClock) {
        long startNanos = nanoClock.getAsLong();
        List<DatabaseRoute> stale = List.of(route(pod), logRoutes.get(pod - 1));
        stale.forEach(DatabaseRoute::stay);
        try {
            pair.switchOver();
            Waiter.sleep(STALE_ADDRESS_DURATION);
        } finally {
            stale.forEach(DatabaseRoute::follow);
            staleAddresses.add(new PodFault(DatabaseFault.STALE_ADDRESS, pod, startNanos, nanoClock.getAsLong()));
        }
    }

    /** When the address of a pod led to a former primary. */
    List<PodFault> staleAddresses() {
        return staleAddresses;
    }

    /** The product and its version, such as {@code PostgreSQL 14.22}. */
    String version() {
        try (Connection connection = connectToPrimary()) {
            return connection.getMetaData().getDatabaseProductName() + " "
                    + connection.getMetaData().getDatabaseProductVersion().replaceFirst("[ -].*", "")
                    + (setup.pgpoolBin() == null ? "" : " behind Pgpool-II");
        } catch (SQLException e) {
            throw new IllegalStateException("The database is not responding: " + e.getMessage(), e);
        }
    }

    @Override
    public void close() {
        pair.close();
    }
}
