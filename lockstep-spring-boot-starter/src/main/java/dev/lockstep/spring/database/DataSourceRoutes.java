package dev.lockstep.spring.database;

import dev.lockstep.spring.internal.Delegates;
import java.lang.reflect.Field;
import java.sql.SQLException;
import java.util.IdentityHashMap;
import java.util.List;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.jdbc.datasource.LazyConnectionDataSourceProxy;
import org.springframework.jdbc.datasource.lookup.AbstractRoutingDataSource;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ReflectionUtils;

/** The DataSources that may hand out connections of a cache's own: the routers and wrappers around it, and the pools within it. */
final class DataSourceRoutes {

    private final DataSource source;
    private final List<DataSource> delegates;

    /** Copied on write, and by identity: a DataSource's hash code may change. */
    private volatile IdentityHashMap<DataSource, Boolean> related = new IdentityHashMap<>();

    private volatile boolean hasRouter;
    private volatile @Nullable DataSource thirdPartyRouter;

    DataSourceRoutes(DataSource source) {
        this.source = source;
        delegates = delegatesOf(source);
        add(source);
    }

    private static List<DataSource> delegatesOf(DataSource source) {
        return Delegates.find(source, DataSource.class, DataSource.class);
    }

    /** Takes a DataSource that the application uses. */
    synchronized void add(DataSource used) {
        if (related.containsKey(used)) {
            return;
        }
        List<DataSource> within = delegatesOf(used);
        if (within.stream().noneMatch(one -> delegates.stream().anyMatch(own -> own == one))) {
            return;
        }
        for (DataSource one : within) {
            boolean isThirdParty =
                    !(one instanceof AbstractRoutingDataSource) && Delegates.hasCollectionOf(one, DataSource.class);
            if (isThirdParty && thirdPartyRouter == null) {
                thirdPartyRouter = one;
            }
            if (isThirdParty || one instanceof AbstractRoutingDataSource) {
                hasRouter = true;
            }
        }
        if (!hasRouter && isSpringRouter(used)) {
            hasRouter = true;
        }
        IdentityHashMap<DataSource, Boolean> more = new IdentityHashMap<>(related);
        more.put(used, true);
        related = more;
    }

    boolean contains(DataSource used) {
        return related.containsKey(used);
    }

    /** Whether the application may choose another database for a connection. */
    boolean hasRouter() {
        return hasRouter;
    }

    /** A router that may manage transactions itself; null if there is none. */
    @Nullable
    DataSource thirdPartyRouter() {
        return thirdPartyRouter;
    }

    /** The one for which Spring has bound a connection to this thread, preferably the cache's own; null if there is none. */
    @Nullable
    DataSource bound() {
        if (isBound(source)) {
            return source;
        }
        return related.size() == 1
                ? null
                : related.keySet().stream()
                        .filter(DataSourceRoutes::isBound)
                        .findFirst()
                        .orElse(null);
    }

    private static boolean isBound(DataSource source) {
        return TransactionSynchronizationManager.getResource(source) instanceof ConnectionHolder;
    }

    private static boolean isSpringRouter(DataSource source) {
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
}
