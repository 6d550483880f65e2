package dev.lockstep.spring.database;

import dev.lockstep.readthrough.CachedDatabase;
import dev.lockstep.readthrough.Changes;
import dev.lockstep.readthrough.DatabaseException;
import dev.lockstep.readthrough.PrimaryCheck;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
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

/** A database, reached by the connections that Spring's transactions use. */
final class JdbcSource implements ValueSource {

    /** Addresses whose driver sends what only reads to a replica: of MySQL and of MariaDB. */
    private static final Pattern ROUTED = Pattern.compile("^jdbc:[^/]*:(replication|load-?balance)");

    final DataSourceRoutes routes;
    final OpenConnections open = new OpenConnections();
    final boolean inAutocommit;

    private final DataSource source;
    private final CachedDatabase caches;
    private final int isolation;
    private final boolean driverRoutes;
    private final String product;
    private final String address;
    private final @Nullable String catalog;
    private final boolean known;
    private final boolean jta;
    private final ExternalTransactions external = new ExternalTransactions(this);

    /** @param jta whether a connection may already be in a transaction when the pool hands it out */
    JdbcSource(DataSource source, CachedDatabase caches, boolean jta) throws SQLException {
        this.jta = jta;
        this.source = source;
        this.caches = caches;
        known = isKnown(source);
        routes = new DataSourceRoutes(source);
        try (Connection any = source.getConnection()) {
            address = addressOf(any);
            driverRoutes = ROUTED.matcher(address).find();
            product = any.getMetaData().getDatabaseProductName();
            catalog = any.getCatalog();
            isolation = any.getTransactionIsolation();
            inAutocommit = any.getAutoCommit();
        }
    }

    /** The DataSource whose connections transactions have. */
    static DataSource plain(DataSource source) {
        DataSource target =
                source instanceof TransactionAwareDataSourceProxy proxy ? proxy.getTargetDataSource() : source;
        return target == null ? source : target;
    }

    /** Lockstep has a migration for each kind of database that it knows. */
    private static boolean isKnown(DataSource source) throws SQLException {
        try {
            CachedDatabase.migration(source);
            return true;
        } catch (DatabaseException e) {
            return false;
        }
    }

    @Override
    public CachedDatabase caches() {
        return caches;
    }

    @Override
    public void createTables() throws SQLException {
        ResourceDatabasePopulator tables = new ResourceDatabasePopulator(
                new ByteArrayResource(CachedDatabase.migration(source).getBytes(StandardCharsets.UTF_8)));
        try {
            tables.execute(source);
        } catch (DataAccessException e) {
            tables.execute(source); // another process may have created one at the same time
        }
    }

    @Override
    public @Nullable Object inUse() {
        DataSource bound = routes.bound();
        return bound == null ? null : TransactionSynchronizationManager.getResource(bound);
    }

    private boolean isInUse() {
        return inUse() != null;
    }

    @Override
    public boolean showsNewest() {
        // A driver would ask the server for it, and this is needed for each hit.
        Integer chosen = TransactionSynchronizationManager.getCurrentTransactionIsolationLevel();
        int level = chosen == null ? isolation : chosen;
        boolean inTransaction = TransactionSynchronizationManager.isActualTransactionActive() || !inAutocommit;
        boolean mayHaveSnapshot = level > Connection.TRANSACTION_READ_COMMITTED
                && inTransaction
                && (isInUse() || FirstLevelCaches.areConnected());
        return level != Connection.TRANSACTION_READ_UNCOMMITTED && !mayHaveSnapshot && FirstLevelCaches.areEmpty();
    }

    @Override
    public boolean isInIdleTransaction() {
        return FirstLevelCaches.areEmpty() && testBound(caches.checkConnections(true)::mayBeIdle);
    }

    @Override
    public boolean markIfIdle(PrimaryCheck check, boolean requiresDefaultSchema) {
        return TransactionSynchronizationManager.isActualTransactionActive()
                && boundConnections() == 1
                && testBound(connection ->
                        (!requiresDefaultSchema || isDefaultSchema(connection)) && check.markIfIdle(connection));
    }

    /** Of all DataSources. A load may use each of them unseen. */
    private static long boundConnections() {
        return TransactionSynchronizationManager.getResourceMap().values().stream()
                .filter(ConnectionHolder.class::isInstance)
                .count();
    }

    @Override
    public boolean mayShow(PrimaryCheck check, boolean older) {
        return testBound(connection -> mayKeep(check, connection, older));
    }

    /** False if Spring has bound no connection to this thread. */
    private boolean testBound(Predicate<Connection> test) {
        DataSource bound = routes.bound();
        if (bound == null) {
            return false;
        }
        Connection connection = DataSourceUtils.getConnection(bound);
        try {
            return test.test(connection);
        } finally {
            DataSourceUtils.releaseConnection(connection, bound);
        }
    }

    @Override
    public boolean mayKeep(PrimaryCheck check, Connection connection, boolean older) {
        return !isOtherProduct(connection) && check.mayKeep(connection, older);
    }

    /** Lockstep's queries would fail there, which may abort the application's transaction. */
    private boolean isOtherProduct(Connection connection) {
        try {
            return routes.hasRouter()
                    && !product.equals(connection.getMetaData().getDatabaseProductName());
        } catch (SQLException e) {
            return false; // it is broken, and its user will be told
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
    private static String addressOf(Connection connection) throws SQLException {
        return String.valueOf(connection.getMetaData().getURL()).split("\\?", 2)[0];
    }

    /** Takes a connection of an unrelated DataSource. A second pool for the same URL counts as unseen. */
    Connection handOutUnrelated(Pool pool) throws Throwable {
        Connection connection = pool.take();
        eachLoad(load -> {
            try {
                if (!isProxyOfSpring(connection) && address.equals(addressOf(connection))) {
                    load.usesUnwatched();
                    return;
                }
            } catch (SQLException e) {
                // It is broken, and its user will be told.
            }
            load.usesOtherDatabase();
        });
        return connection;
    }

    @Override
    public boolean isInUnrelatedTransaction() {
        return TransactionSynchronizationManager.isActualTransactionActive() && !isInUse() && boundConnections() > 0;
    }

    @Override
    public boolean isInStaleExternalTransaction() {
        return known
                && open.enlisted().stream()
                        .anyMatch(connection -> !mayKeep(caches.checkConnections(true), connection, true));
    }

    private void eachLoad(Consumer<PendingLoad> action) {
        CachedCall.eachLoad(load -> {
            if (load.source == this) {
                action.accept(load);
            }
        });
    }

    /** Takes a connection from a pool, and may throw what that does. */
    interface Pool {
        Connection take() throws Throwable;
    }

    /**
     * Takes connections until one leads to the right server. Watches it only during a load, since a pool knows its connections by their
     * class and identity. Behind a proxy it watches all, since a later load may use them.
     */
    Connection handOut(Pool pool) throws Throwable {
        PrimaryCheck check = check();
        boolean inRouterTransaction = ExternalTransactions.isRouterTransactionActive();
        while (true) {
            Connection connection = pool.take();
            // A proxy of Spring is not the pool's own anyway, and to ask a lazy one now would make it connect.
            if (isProxyOfSpring(connection)) {
                return WatchedConnection.of(connection, this, inRouterTransaction);
            }
            boolean enlisted =
                    !jta && (inAutocommit || inRouterTransaction) && OpenConnections.isInTransaction(connection);
            if (isOtherProduct(connection)) {
                eachLoad(PendingLoad::usesOtherDatabase);
                open.add(connection, false, enlisted);
                return connection;
            }
            if (enlisted || !mayAsk() || !check.discards(connection)) {
                boolean watched = CachedCall.isLoading() || check.isBehindProxy();
                open.add(connection, watched, enlisted);
                if (enlisted) {
                    DelayedCommit.propagate(open.enlisted());
                } else if (isInUse()) {
                    eachLoad(load -> load.addUncheckedConnection(connection));
                }
                return watched ? WatchedConnection.of(connection, this, enlisted) : connection;
            }
        }
    }

    /**
     * Asks a watched connection that goes back to its pool, and ends it if it leads to the wrong server. So a proxy that sends reads to a
     * replica is known before a load ends that used this connection on another thread.
     */
    void takeBack(Connection connection) {
        if (!TransactionSynchronizationManager.isActualTransactionActive() && check().discards(connection)) {
            eachLoad(load -> load.connections.wasDiscarded());
        }
    }

    /** Without autocommit the question begins a transaction, and only one that is nobody else's may be ended. */
    private boolean mayAsk() {
        return inAutocommit || !jta || !TransactionSynchronizationManager.isActualTransactionActive();
    }

    /** That of the innermost load that needs the primary, or else that of any load. */
    private PrimaryCheck check() {
        List<LoadConnections> loads = new ArrayList<>(1);
        eachLoad(load -> loads.add(load.connections));
        for (LoadConnections load : loads) {
            if (load.strict) {
                return load.check;
            }
        }
        return loads.isEmpty() ? caches.checkConnections(hasOtherServers()) : loads.get(0).check;
    }

    private static boolean isProxyOfSpring(Connection connection) {
        try {
            return connection.isWrapperFor(ConnectionProxy.class);
        } catch (SQLException e) {
            return false;
        }
    }

    @Override
    public List<Connection> unwatched() {
        return open.unwatched();
    }

    @Override
    public boolean canBeAsked() {
        return known;
    }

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
        DataSource bound = routes.bound();
        if (bound == null) {
            return false;
        }
        Connection connection = DataSourceUtils.getConnection(bound);
        try {
            return lock(connection, changes);
        } finally {
            DataSourceUtils.releaseConnection(connection, bound);
        }
    }

    /** Returns false if this connection has no transaction that could hold the locks of the changes. */
    boolean lock(Connection connection, Changes changes) throws SQLException {
        if (connection.getAutoCommit() || connection.isReadOnly() || isRoutedElsewhere(connection)) {
            return false;
        }
        DelayedCommit commit = DelayedCommit.install(connection);
        if (commit == null) {
            changes.beforeCommit(connection);
        } else {
            commit.delayBy(changes.prepareCommit(connection));
            DelayedCommit.propagate(open.enlisted());
        }
        return true;
    }

    private boolean isRoutedElsewhere(Connection connection) {
        if (!routes.hasRouter() || !known) {
            return false;
        }
        PrimaryCheck check = caches.checkConnections(true);
        return isOtherProduct(connection)
                || (!check.isKnownAtPrimary(connection)
                        && !check.mayKeep(connection, false)
                        && check.outcome() == PrimaryCheck.Outcome.CHOSEN_REPLICA);
    }

    @Override
    public boolean evictInExternalTransaction(DatabaseCache cache, Eviction eviction) {
        return external.evict(cache, eviction);
    }

    @Override
    public void close() {
        external.close();
        caches.close();
    }
}
