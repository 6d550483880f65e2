package dev.lockstep.spring.internal.database.jdbc;

import dev.lockstep.spring.internal.support.reflect.Delegates;
import dev.lockstep.spring.internal.support.reflect.PrivateField;
import java.sql.SQLException;
import java.util.IdentityHashMap;
import java.util.List;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.jdbc.datasource.LazyConnectionDataSourceProxy;
import org.springframework.jdbc.datasource.lookup.AbstractRoutingDataSource;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Tracks the DataSources that may yield connections to a cache's database: the cache's DataSource, the routers and wrappers around it, and
 * the pools inside it. These are <em>related</em> to the cache's: they reach one of the same DataSources through their fields.
 */
public final class DataSourceRoutes {

    private final DataSource source;
    private final List<DataSource> delegates;

    /** A set that is copied on write. It compares by identity, since a DataSource's hash code may change. */
    private volatile IdentityHashMap<DataSource, Boolean> related = new IdentityHashMap<>();

    private volatile boolean hasRouter;
    private volatile @Nullable DataSource thirdPartyRouter;

    DataSourceRoutes(DataSource source) {
        this.source = source;
        delegates = delegatesOf(source);
        add(source);
    }

    /** The DataSources that can be reached from this one, found by reading fields reflectively. */
    private static List<DataSource> delegatesOf(DataSource source) {
        return Delegates.find(source, DataSource.class, DataSource.class);
    }

    /** Registers a DataSource of the application if it is related, and notes any router that it leads to. */
    @SuppressWarnings("ReferenceEquality")
    synchronized void add(DataSource candidate) {
        if (related.containsKey(candidate)) {
            return;
        }
        List<DataSource> reachable = delegatesOf(candidate);
        if (reachable.stream()
                .noneMatch(dataSource -> delegates.stream().anyMatch(delegate -> delegate == dataSource))) {
            return;
        }
        for (DataSource dataSource : reachable) {
            // A DataSource that holds a collection of DataSources is taken to be a router.
            boolean isThirdParty = !(dataSource instanceof AbstractRoutingDataSource)
                    && Delegates.hasCollectionOf(dataSource, DataSource.class);
            if (isThirdParty && thirdPartyRouter == null) {
                thirdPartyRouter = dataSource;
            }
            if (isThirdParty || dataSource instanceof AbstractRoutingDataSource) {
                hasRouter = true;
            }
        }
        if (!hasRouter && wrapsSpringRouter(candidate)) {
            hasRouter = true;
        }
        IdentityHashMap<DataSource, Boolean> copy = new IdentityHashMap<>(related);
        copy.put(candidate, true);
        related = copy;
    }

    boolean contains(DataSource candidate) {
        return related.containsKey(candidate);
    }

    /** Whether the application may choose another database for a connection. */
    boolean hasRouter() {
        return hasRouter;
    }

    /** A router other than Spring's {@code AbstractRoutingDataSource}, which may manage transactions itself; null if there is none. */
    public @Nullable DataSource thirdPartyRouter() {
        return thirdPartyRouter;
    }

    /** The related DataSource for which Spring has bound a connection to this thread, preferably the cache's own; null if there is none. */
    @Nullable
    DataSource boundDataSource() {
        if (isBound(source)) {
            return source;
        }
        return related.size() == 1 // only the cache's own, which is the usual case
                ? null
                : related.keySet().stream()
                        .filter(DataSourceRoutes::isBound)
                        .findFirst()
                        .orElse(null);
    }

    private static boolean isBound(DataSource source) {
        return TransactionSynchronizationManager.getResource(source) instanceof ConnectionHolder;
    }

    /** Asks by JDBC's own unwrapping; true if that fails. A lazy proxy with a read-only DataSource counts as a router. */
    private static boolean wrapsSpringRouter(DataSource source) {
        try {
            return source.isWrapperFor(AbstractRoutingDataSource.class)
                    || (source.isWrapperFor(LazyConnectionDataSourceProxy.class)
                            && hasReadOnlyDataSource(source.unwrap(LazyConnectionDataSourceProxy.class)));
        } catch (SQLException e) {
            return true;
        }
    }

    /** Reads a field, since the proxy has no getter for it. */
    private static boolean hasReadOnlyDataSource(LazyConnectionDataSourceProxy proxy) {
        return !PrivateField.READ_ONLY_DATA_SOURCE.exists() || PrivateField.READ_ONLY_DATA_SOURCE.get(proxy) != null;
    }
}
