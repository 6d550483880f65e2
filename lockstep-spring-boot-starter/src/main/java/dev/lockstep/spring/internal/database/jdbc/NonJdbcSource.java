package dev.lockstep.spring.internal.database.jdbc;

import dev.lockstep.readthrough.CachedDatabase;
import dev.lockstep.readthrough.Changes;
import dev.lockstep.readthrough.PrimaryCheck;
import dev.lockstep.spring.internal.database.group.ValueSource;
import java.lang.reflect.Proxy;
import java.sql.SQLException;
import java.sql.SQLFeatureNotSupportedException;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;

/**
 * The source of cached values in an application without a DataSource. Loads cannot be verified, so all count as cacheable; the cache only
 * learns when transactions end.
 */
record NonJdbcSource(CachedDatabase caches) implements ValueSource {

    /**
     * A placeholder for {@link CachedDatabase}, which requires a DataSource. It is never called: without a database, caches are only
     * evicted after commits, and the application's methods load the values.
     */
    static final DataSource NO_DATA_SOURCE = (DataSource) Proxy.newProxyInstance(
            NonJdbcSource.class.getClassLoader(), new Class<?>[] {DataSource.class}, (proxy, method, arguments) -> {
                throw new SQLFeatureNotSupportedException("This application has no DataSource");
            });

    @Override
    public void createTables() throws SQLException {
        throw new SQLFeatureNotSupportedException("This application has no DataSource");
    }

    @Override
    public @Nullable Object boundConnection() {
        return null;
    }

    @Override
    public boolean readsLatestCommitted() {
        return true;
    }

    @Override
    public boolean mayCacheFromBound(PrimaryCheck check, boolean predatesLookup) {
        return true;
    }

    @Override
    public boolean supportsServerCheck() {
        return false;
    }

    @Override
    public boolean hasOtherServers() {
        return false;
    }

    @Override
    public boolean beforeCommit(Changes changes) {
        return true;
    }

    @Override
    public void close() {
        caches.close();
    }
}
