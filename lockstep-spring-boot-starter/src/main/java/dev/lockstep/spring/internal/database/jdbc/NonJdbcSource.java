package dev.lockstep.spring.internal.database.jdbc;

import dev.lockstep.readthrough.CachedDatabase;
import dev.lockstep.spring.internal.database.group.ValueSource;
import java.lang.reflect.Proxy;
import java.sql.SQLException;
import java.sql.SQLFeatureNotSupportedException;
import javax.sql.DataSource;

/** The source of cached values in an application without a DataSource. The defaults of {@link ValueSource} describe it. */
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
    public void close() {
        caches.close();
    }
}
