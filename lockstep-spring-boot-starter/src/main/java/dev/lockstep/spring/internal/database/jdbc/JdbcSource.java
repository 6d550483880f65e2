package dev.lockstep.spring.internal.database.jdbc;

import dev.lockstep.readthrough.CachedDatabase;
import dev.lockstep.readthrough.Changes;
import dev.lockstep.readthrough.DatabaseException;
import dev.lockstep.readthrough.PrimaryCheck;
import dev.lockstep.spring.internal.database.group.Eviction;
import dev.lockstep.spring.internal.database.group.ValueSource;
import dev.lockstep.spring.internal.database.load.CachedCall;
import dev.lockstep.spring.internal.database.load.LoadConnections;
import dev.lockstep.spring.internal.database.load.OpenConnections;
import dev.lockstep.spring.internal.database.load.PendingLoad;
import dev.lockstep.spring.internal.database.orm.FirstLevelCaches;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;
import org.springframework.core.io.ByteArrayResource;
import org.springframework.dao.DataAccessException;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.jdbc.datasource.ConnectionProxy;
import org.springframework.jdbc.datasource.DataSourceUtils;
import org.springframework.jdbc.datasource.TransactionAwareDataSourceProxy;
import org.springframework.jdbc.datasource.init.ResourceDatabasePopulator;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * The JDBC database behind some caches. It keeps stale or uncommitted rows out of those caches, using the application's own connections.
 *
 * <p>For a load, it steers connections to the primary and decides whether the result may be cached; a {@link PrimaryCheck} does the
 * querying. For a write, it locks and evicts the changed keys before the commit. It may wrap a connection in two proxies: a
 * {@link WatchedConnection} tells loads when it is used and closed, and a {@link RecordedConnection} shows its SQL to followed caches.
 */
public final class JdbcSource implements ValueSource {

    /** URLs with which the MySQL or MariaDB driver sends read-only work to a replica. */
    private static final Pattern ROUTING_DRIVER_URL = Pattern.compile("^jdbc:[^/]*:(replication|load-?balance)");

    /** The DataSources that may lead to this database, including routers (routing DataSources). */
    public final DataSourceRoutes routes;

    public final OpenConnections openConnections = new OpenConnections();

    public final boolean defaultAutocommit;

    private final DataSource dataSource;
    private final CachedDatabase cachedDatabase;

    private final int defaultIsolation;
    /** Whether the JDBC driver itself may route reads to replicas. */
    private final boolean driverRoutes;

    private final String product;
    private final String baseUrl;
    private final @Nullable String catalog;
    private final boolean supported;
    private final boolean jta;
    private final ExternalTransactions externalTransactions = new ExternalTransactions(this);

    /** Whether a cache has {@code follow=auto}. Its loads may use any connection that their thread holds already. */
    private volatile boolean recordsAllConnections;

    /** Why any load may read more than its statements show, as the end of the sentence "A load …"; null if nothing suggests that. */
    volatile @Nullable String hiddenReads;

    /** @param jta whether a connection may already be in a transaction when the pool hands it out */
    JdbcSource(DataSource dataSource, CachedDatabase cachedDatabase, boolean jta) throws SQLException {
        this.jta = jta;
        this.dataSource = dataSource;
        this.cachedDatabase = cachedDatabase;
        supported = isSupported(dataSource);
        routes = new DataSourceRoutes(dataSource);
        try (Connection connection = dataSource.getConnection()) {
            baseUrl = baseUrlOf(connection);
            driverRoutes = ROUTING_DRIVER_URL.matcher(baseUrl).find();
            product = connection.getMetaData().getDatabaseProductName();
            catalog = connection.getCatalog();
            defaultIsolation = connection.getTransactionIsolation();
            defaultAutocommit = connection.getAutoCommit();
        }
    }

    /** Returns the DataSource under which Spring binds transactional connections. */
    static DataSource unwrapTransactionAware(DataSource dataSource) {
        DataSource target =
                dataSource instanceof TransactionAwareDataSourceProxy proxy ? proxy.getTargetDataSource() : dataSource;
        return target == null ? dataSource : target;
    }

    /** Whether Lockstep supports this database product; migration() throws if it does not. */
    private static boolean isSupported(DataSource dataSource) throws SQLException {
        try {
            CachedDatabase.migration(dataSource);
            return true;
        } catch (DatabaseException e) {
            return false;
        }
    }

    @Override
    public CachedDatabase caches() {
        return cachedDatabase;
    }

    @Override
    public void createTables() throws SQLException {
        ResourceDatabasePopulator populator = new ResourceDatabasePopulator(
                new ByteArrayResource(CachedDatabase.migration(dataSource).getBytes(StandardCharsets.UTF_8)));
        try {
            populator.execute(dataSource);
        } catch (DataAccessException e) {
            populator.execute(dataSource); // another process may have created one at the same time
        }
    }

    @Override
    public Set<String> columnsOf(String table) throws SQLException {
        Set<String> columns = new HashSet<>();
        try (Connection connection = dataSource.getConnection()) {
            DatabaseMetaData metaData = connection.getMetaData();
            String pattern =
                    table.replace("_", metaData.getSearchStringEscape() + "_").replace('*', '%');
            // The database may have folded the name's case.
            for (String name : new HashSet<>(
                    List.of(pattern, pattern.toLowerCase(Locale.ROOT), pattern.toUpperCase(Locale.ROOT)))) {
                try (ResultSet rows = metaData.getColumns(null, null, name, null)) {
                    while (rows.next()) {
                        columns.add(rows.getString("COLUMN_NAME"));
                    }
                }
            }
        }
        return columns;
    }

    @Override
    public @Nullable Object boundConnection() {
        DataSource bound = routes.boundDataSource();
        return bound == null ? null : TransactionSynchronizationManager.getResource(bound);
    }

    private boolean hasBoundConnection() {
        return boundConnection() != null;
    }

    @Override
    public boolean readsLatestCommitted() {
        // Avoids getTransactionIsolation(), which may query the server: this runs for every hit.
        Integer transactionIsolation = TransactionSynchronizationManager.getCurrentTransactionIsolationLevel();
        int level = transactionIsolation == null ? defaultIsolation : transactionIsolation;
        boolean inTransaction = TransactionSynchronizationManager.isActualTransactionActive() || !defaultAutocommit;
        boolean mayHaveSnapshot = level > Connection.TRANSACTION_READ_COMMITTED
                && inTransaction
                && (hasBoundConnection() || FirstLevelCaches.holdsJpaConnection());
        return level != Connection.TRANSACTION_READ_UNCOMMITTED && !mayHaveSnapshot;
    }

    @Override
    public boolean isInIdleTransaction() {
        return onBoundConnection(newReplicaTolerantCheck()::mayBeIdle);
    }

    private PrimaryCheck newReplicaTolerantCheck() {
        return cachedDatabase.checkConnections(/* mayWantReplica= */ true);
    }

    @Override
    public boolean markIfIdle(PrimaryCheck check, boolean requiresDefaultSchema) {
        return TransactionSynchronizationManager.isActualTransactionActive()
                && boundConnectionCount() == 1
                && onBoundConnection(connection ->
                        (!requiresDefaultSchema || isDefaultSchema(connection)) && check.markIfIdle(connection));
    }

    /** Counts the thread's bound connections of all DataSources, since a load may use any of them unobserved. */
    private static long boundConnectionCount() {
        return TransactionSynchronizationManager.getResourceMap().values().stream()
                .filter(ConnectionHolder.class::isInstance)
                .count();
    }

    @Override
    public boolean mayCacheFromBound(PrimaryCheck check, boolean predatesLookup) {
        return onBoundConnection(connection -> mayCacheFrom(check, connection, predatesLookup));
    }

    private interface ConnectionTest<E extends Exception> {
        boolean test(Connection connection) throws E;
    }

    /** Runs the test or action on the connection that Spring has bound to this thread; false if there is none. */
    private <E extends Exception> boolean onBoundConnection(ConnectionTest<E> test) throws E {
        DataSource bound = routes.boundDataSource();
        if (bound == null) {
            return false;
        }
        Connection connection = DataSourceUtils.getConnection(bound);
        try {
            return test.test(RecordedConnection.unwrap(connection));
        } finally {
            DataSourceUtils.releaseConnection(connection, bound);
        }
    }

    @Override
    public boolean mayCacheFrom(PrimaryCheck check, Connection connection, boolean predatesLookup) {
        return !isOtherProduct(connection) && check.mayKeep(connection, predatesLookup);
    }

    /**
     * Whether a router returned a connection to another database product. Lockstep's queries would fail there, and might abort the
     * application's transaction.
     */
    private boolean isOtherProduct(Connection connection) {
        try {
            return routes.hasRouter()
                    && !product.equals(connection.getMetaData().getDatabaseProductName());
        } catch (SQLException e) {
            return false; // broken; its next use reports that
        }
    }

    @Override
    public boolean isDefaultSchema(Connection connection) {
        try {
            return Objects.equals(catalog, connection.getCatalog());
        } catch (SQLException e) {
            return false;
        }
    }

    /** The URL without its options. */
    private static String baseUrlOf(Connection connection) throws SQLException {
        return String.valueOf(connection.getMetaData().getURL()).split("\\?", 2)[0];
    }

    /**
     * Takes a connection from an unrelated DataSource, and reports it to the thread's loads: as unwatched if it has this database's URL,
     * and otherwise as the use of another database.
     */
    Connection acquireUnrelated(ConnectionSupplier pool) throws Throwable {
        Connection connection = pool.get();
        forEachLoad(load -> {
            try {
                if (!isProxyOfSpring(connection) && baseUrl.equals(baseUrlOf(connection))) {
                    load.onUnwatchedConnection();
                    return;
                }
            } catch (SQLException e) {
                // The connection is broken; its next use reports that.
            }
            load.onOtherDatabase();
        });
        return connection;
    }

    @Override
    public boolean isInUnrelatedTransaction() {
        return TransactionSynchronizationManager.isActualTransactionActive()
                && !hasBoundConnection()
                && boundConnectionCount() > 0;
    }

    @Override
    public boolean isInStaleExternalTransaction() {
        Predicate<Connection> isStale =
                connection -> !mayCacheFrom(newReplicaTolerantCheck(), connection, /* predatesLookup= */ true);
        return supported && openConnections.enlisted().stream().anyMatch(isStale);
    }

    private void forEachLoad(Consumer<PendingLoad> action) {
        CachedCall.forEachLoad(load -> {
            if (load.source == this) {
                action.accept(load);
            }
        });
    }

    /** Takes a connection from a pool, and passes on any exception of the pool. */
    interface ConnectionSupplier {
        Connection get() throws Throwable;
    }

    /** Takes a connection from a pool that may lead to this database, and wraps it as far as loads need that. */
    Connection acquire(ConnectionSupplier pool) throws Throwable {
        Connection connection = acquireChecked(pool);
        return recordsAllConnections || !PendingLoad.recordedLoads().isEmpty()
                ? RecordedConnection.wrap(connection, this)
                : connection;
    }

    void recordAllConnections() {
        recordsAllConnections = true;
    }

    @Override
    @SuppressWarnings("ReferenceEquality")
    public boolean recordsBoundConnection() {
        DataSource bound = routes.boundDataSource();
        if (bound == null) {
            return true;
        }
        Connection connection = DataSourceUtils.getConnection(bound);
        DataSourceUtils.releaseConnection(connection, bound);
        return RecordedConnection.unwrap(connection) != connection; // only a recorded one has something to unwrap
    }

    /** Takes connections from the pool until one leads to an acceptable server. */
    private Connection acquireChecked(ConnectionSupplier pool) throws Throwable {
        PrimaryCheck check = currentCheck();
        boolean inRouterTransaction = ExternalTransactions.isRouterTransactionActive();
        while (true) {
            Connection connection = pool.get();
            // Always watch Spring's proxies: they hide the pool's object anyway, and a check would connect a lazy one.
            if (isProxyOfSpring(connection)) {
                return WatchedConnection.wrap(connection, this, /* enlisted= */ inRouterTransaction);
            }
            // Without autocommit it is in an external transaction, unless JTA or the pool's default may be the cause.
            boolean enlisted =
                    !jta && (defaultAutocommit || inRouterTransaction) && OpenConnections.isInTransaction(connection);
            if (isOtherProduct(connection)) {
                forEachLoad(PendingLoad::onOtherDatabase);
                openConnections.add(connection, /* isWatched= */ false, enlisted);
                return connection;
            }
            // discards() aborts a connection that leads to the wrong server.
            boolean wasAborted = !enlisted && mayRunCheckQuery() && check.discards(connection);
            if (!wasAborted) {
                return register(connection, check, enlisted);
            }
        }
    }

    /**
     * Records an accepted connection, and returns what the application gets. It is watched only during a load, since pools recognize their
     * connections by class and identity. Behind a read/write-splitting proxy all are watched, since a later load may use them.
     */
    private Connection register(Connection connection, PrimaryCheck check, boolean enlisted) {
        boolean watched = CachedCall.isLoading() || check.isBehindProxy();
        openConnections.add(connection, watched, enlisted);
        if (enlisted) {
            DelayedCommit.propagate(openConnections.enlisted()); // its commit must wait for near caches, too
        } else if (hasBoundConnection()) {
            forEachLoad(load -> load.addConnectionToCheck(connection));
        }
        return watched ? WatchedConnection.wrap(connection, this, enlisted) : connection;
    }

    /**
     * Checks a watched connection on its way back to the pool, and aborts it if it leads to the wrong server. A load may have used the
     * connection on another thread; this check then detects a read/write-splitting proxy before that load ends.
     */
    void onConnectionReturned(Connection connection) {
        if (!TransactionSynchronizationManager.isActualTransactionActive()
                && currentCheck().discards(connection)) {
            forEachLoad(load -> load.connections.onDiscarded());
        }
    }

    /** Without autocommit the check begins a transaction and rolls it back, which must not happen inside a JTA transaction. */
    private boolean mayRunCheckQuery() {
        return defaultAutocommit || !jta || !TransactionSynchronizationManager.isActualTransactionActive();
    }

    /** The check of the innermost load that needs the primary, or else that of any load. */
    private PrimaryCheck currentCheck() {
        List<LoadConnections> loads = new ArrayList<>(1);
        forEachLoad(load -> loads.add(load.connections));
        for (LoadConnections load : loads) {
            if (load.requiresPrimary) {
                return load.check;
            }
        }
        return loads.isEmpty() ? cachedDatabase.checkConnections(hasOtherServers()) : loads.get(0).check;
    }

    private static boolean isProxyOfSpring(Connection connection) {
        try {
            return connection.isWrapperFor(ConnectionProxy.class);
        } catch (SQLException e) {
            return false;
        }
    }

    @Override
    public List<Connection> unwatchedConnections() {
        return openConnections.unwatched();
    }

    @Override
    public boolean supportsServerCheck() {
        return supported;
    }

    /** The driver and Spring's routers are assumed to split reads from writes; a third-party router is not. */
    @Override
    public boolean routesReadsToReplicas() {
        return driverRoutes || (routes.hasRouter() && routes.thirdPartyRouter() == null);
    }

    @Override
    public boolean hasOtherServers() {
        return driverRoutes || routes.hasRouter();
    }

    @Override
    public boolean beforeCommit(Changes changes) throws SQLException {
        return onBoundConnection(connection -> lockAndEvict(connection, changes));
    }

    /**
     * Takes the database locks that stop readers from caching the changed keys, and evicts those keys. Returns false if this connection has
     * no transaction that could hold the locks.
     */
    public boolean lockAndEvict(Connection connection, Changes changes) throws SQLException {
        if (connection.getAutoCommit() || connection.isReadOnly() || isRoutedElsewhere(connection)) {
            return false;
        }
        // The commit must wait until near caches have dropped the keys. beforeCommit() waits right away. If the commit
        // can be intercepted, it is delayed instead, so that several evictions share one wait.
        DelayedCommit commit = DelayedCommit.install(connection);
        if (commit == null) {
            changes.beforeCommit(connection);
        } else {
            commit.delayBy(changes.prepareCommit(connection));
            DelayedCommit.propagate(openConnections.enlisted());
        }
        return true;
    }

    /**
     * Whether a router has deliberately sent this connection to another server than the cache's primary, where readers would not see its
     * locks.
     */
    private boolean isRoutedElsewhere(Connection connection) {
        if (!routes.hasRouter() || !supported) {
            return false;
        }
        PrimaryCheck check = newReplicaTolerantCheck();
        // mayKeep() queries the server, which sets outcome().
        return isOtherProduct(connection)
                || (!check.isKnownAtPrimary(connection)
                        && !check.mayKeep(connection, /* predatesLookup= */ false)
                        && check.outcome() == PrimaryCheck.Outcome.CHOSEN_REPLICA);
    }

    @Override
    public boolean evictInExternalTransaction(Eviction eviction) {
        return externalTransactions.evict(eviction);
    }

    @Override
    public void close() {
        externalTransactions.close();
        cachedDatabase.close();
    }
}
