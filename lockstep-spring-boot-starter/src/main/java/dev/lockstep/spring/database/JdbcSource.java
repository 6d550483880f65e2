package dev.lockstep.spring.database;

import dev.lockstep.readthrough.CachedDatabase;
import dev.lockstep.readthrough.Changes;
import dev.lockstep.readthrough.DatabaseException;
import dev.lockstep.readthrough.PrimaryCheck;
import java.lang.reflect.Field;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.regex.Pattern;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;
import org.springframework.core.io.ByteArrayResource;
import org.springframework.dao.DataAccessException;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.jdbc.datasource.ConnectionProxy;
import org.springframework.jdbc.datasource.DataSourceUtils;
import org.springframework.jdbc.datasource.LazyConnectionDataSourceProxy;
import org.springframework.jdbc.datasource.TransactionAwareDataSourceProxy;
import org.springframework.jdbc.datasource.init.ResourceDatabasePopulator;
import org.springframework.jdbc.datasource.lookup.AbstractRoutingDataSource;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ReflectionUtils;

/** A database, reached by the connections that Spring's transactions use. */
final class JdbcSource implements ValueSource {

    /** Addresses whose driver sends what only reads to a replica: of MySQL and of MariaDB. */
    private static final Pattern ROUTED = Pattern.compile("^jdbc:[^/]*:(replication|load-?balance)");

    private final DataSource source;
    private final CachedDatabase caches;
    private final int isolation;
    private final boolean inAutocommit;
    private final boolean routed;
    private final boolean known;
    private final boolean jta;
    private final ThreadLocal<Set<Connection>> unwatched =
            ThreadLocal.withInitial(() -> Collections.newSetFromMap(new WeakHashMap<>(2)));

    /** @param jta whether a connection may already be in a transaction when the pool hands it out */
    JdbcSource(DataSource source, CachedDatabase caches, boolean jta) throws SQLException {
        this.jta = jta;
        this.source = source;
        this.caches = caches;
        known = isKnown(source);
        try (Connection any = source.getConnection()) {
            routed = isRouter(source)
                    || ROUTED.matcher(String.valueOf(any.getMetaData().getURL()))
                            .find();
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
        return TransactionSynchronizationManager.getResource(source) instanceof ConnectionHolder holder ? holder : null;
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
    public boolean mayShow(PrimaryCheck check, boolean older) {
        if (!isInUse()) {
            return false;
        }
        Connection connection = DataSourceUtils.getConnection(source);
        try {
            return check.mayKeep(connection, older);
        } finally {
            DataSourceUtils.releaseConnection(connection, source);
        }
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
        while (true) {
            Connection connection = pool.take();
            // A proxy of Spring is not the pool's own anyway, and to ask a lazy one now would make it connect.
            if (isProxyOfSpring(connection)) {
                return WatchedConnection.of(connection, this);
            }
            if (!mayAsk() || !check.discards(connection)) {
                if (CachedCall.isLoading() || check.isBehindProxy()) {
                    return WatchedConnection.of(connection, this);
                }
                stillOpen().add(connection);
                return connection;
            }
        }
    }

    /**
     * Asks a watched connection that goes back to its pool, and ends it if it leads to the wrong server. So a proxy that sends reads to a
     * replica is known before a load ends that used this connection on another thread.
     */
    void takeBack(Connection connection) {
        if (!TransactionSynchronizationManager.isActualTransactionActive() && check().discards(connection)) {
            CachedCall.eachLoad(load -> {
                if (load.source == this) {
                    load.connections.wasDiscarded();
                }
            });
        }
    }

    /** Without autocommit the question begins a transaction, and only one that is nobody else's may be ended. */
    private boolean mayAsk() {
        return inAutocommit || !jta || !TransactionSynchronizationManager.isActualTransactionActive();
    }

    /** That of the innermost load that needs the primary, or else that of any load. */
    private PrimaryCheck check() {
        List<LoadConnections> loads = new ArrayList<>(1);
        CachedCall.eachLoad(load -> {
            if (load.source == this) {
                loads.add(load.connections);
            }
        });
        for (LoadConnections load : loads) {
            if (load.strict) {
                return load.check;
            }
        }
        return loads.isEmpty() ? caches.checkConnections(routed) : loads.get(0).check;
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
        return List.copyOf(stillOpen());
    }

    private Set<Connection> stillOpen() {
        Set<Connection> taken = unwatched.get();
        taken.removeIf(JdbcSource::isClosed);
        return taken;
    }

    private static boolean isClosed(Connection connection) {
        try {
            // A pool that evicts a connection closes only the driver's.
            return connection.isClosed() || connection.unwrap(Connection.class).isClosed();
        } catch (SQLException e) {
            return true;
        }
    }

    @Override
    public boolean canBeAsked() {
        return known;
    }

    @Override
    public boolean hasOtherServers() {
        return routed;
    }

    private static boolean isRouter(DataSource source) {
        try {
            return source.isWrapperFor(AbstractRoutingDataSource.class)
                    || (source.isWrapperFor(LazyConnectionDataSourceProxy.class)
                            && readsElsewhere(source.unwrap(LazyConnectionDataSourceProxy.class)));
        } catch (SQLException e) {
            return true;
        }
    }

    /** Reads a field, since the proxy has no getter for it. */
    private static boolean readsElsewhere(LazyConnectionDataSourceProxy proxy) {
        Field field = ReflectionUtils.findField(LazyConnectionDataSourceProxy.class, "readOnlyDataSource");
        if (field == null) {
            return true;
        }
        ReflectionUtils.makeAccessible(field);
        return ReflectionUtils.getField(field, proxy) != null;
    }

    @Override
    public boolean beforeCommit(Changes changes) throws SQLException {
        if (!isInUse()) {
            return false;
        }
        Connection connection = DataSourceUtils.getConnection(source);
        try {
            if (connection.getAutoCommit() || connection.isReadOnly()) {
                return false;
            }
            changes.beforeCommit(connection);
            return true;
        } finally {
            DataSourceUtils.releaseConnection(connection, source);
        }
    }

    @Override
    public void close() {
        caches.close();
    }
}
