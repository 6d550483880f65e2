package dev.lockstep.spring.database;

import dev.lockstep.readthrough.CachedDatabase;
import dev.lockstep.readthrough.Changes;
import dev.lockstep.readthrough.PrimaryCheck;
import java.lang.reflect.Proxy;
import java.sql.SQLException;
import java.sql.SQLFeatureNotSupportedException;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;

/** A data store that is not reached by JDBC. The cache only learns when its transactions end. */
record UnknownSource(CachedDatabase caches) implements ValueSource {

    /** Never used: caches that are soon-equal need no connection, and methods of the application load their values. */
    static final DataSource NONE = (DataSource) Proxy.newProxyInstance(
            UnknownSource.class.getClassLoader(), new Class<?>[] {DataSource.class}, (proxy, method, arguments) -> {
                throw new SQLFeatureNotSupportedException("This application has no DataSource");
            });

    @Override
    public void createTables() throws SQLException {
        throw new SQLFeatureNotSupportedException("This application has no DataSource");
    }

    @Override
    public @Nullable Object inUse() {
        return null;
    }

    @Override
    public boolean showsNewest() {
        return true;
    }

    @Override
    public boolean mayShow(PrimaryCheck check, boolean older) {
        return true;
    }

    @Override
    public boolean canBeAsked() {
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
