package dev.lockstep.spring.internal.database.jdbc;

import dev.lockstep.client.Lockstep;
import dev.lockstep.readthrough.CachedDatabase;
import dev.lockstep.spring.internal.cache.common.ExtendedManagers;
import dev.lockstep.spring.internal.database.LockstepDatabaseProperties.Follow;
import dev.lockstep.spring.internal.database.LockstepDatabaseProperties.FollowedDataSource;
import dev.lockstep.spring.internal.database.group.CacheGroup;
import dev.lockstep.spring.internal.database.group.ValueSource;
import java.sql.SQLException;
import java.util.HashMap;
import java.util.Map;
import java.util.stream.Stream;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.BeanWrapper;
import org.springframework.beans.BeanWrapperImpl;
import org.springframework.beans.factory.NoSuchBeanDefinitionException;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.transaction.jta.JtaTransactionManager;
import org.springframework.util.ClassUtils;

/**
 * Opens the databases behind an application's caches, once per DataSource. Each gets a {@code CachedDatabase}, which creates its caches in
 * Redis, inside a {@code ValueSource}, which ties them to Spring's connections and transactions.
 */
public final class ValueSources implements AutoCloseable {

    /** The name of the bean that owns and closes the caches. */
    public static final String BEAN = "lockstepDatabaseCaches";

    private static final String HIKARI_POOL_SIZE = "maximumPoolSize";
    private static final String NO_DATA_SOURCE_KEY = "none";

    private final ConfigurableListableBeanFactory beans;
    private final Follow followSettings;

    private final ExtendedManagers managers;
    /** Keyed by DataSource, or by {@link #NO_DATA_SOURCE_KEY}. */
    private final Map<Object, ValueSource> openSources = new HashMap<>();
    /** Kept across failed attempts to reach a database, since each instance remembers that its startup check of Redis has passed. */
    private final Map<DataSource, CachedDatabase> cachedDatabases = new HashMap<>();

    private boolean closed;

    public ValueSources(ConfigurableListableBeanFactory beans, Follow followSettings, ExtendedManagers managers) {
        this.managers = managers;
        this.beans = beans;
        this.followSettings = followSettings;
    }

    private String[] dataSourceNames() {
        return ClassUtils.isPresent("org.springframework.jdbc.datasource.DataSourceUtils", null)
                ? beans.getBeanNamesForType(DataSource.class)
                : new String[0];
    }

    /** The bean that the group names, or else the one that Spring would inject; null if there is none. */
    public @Nullable String dataSourceNameOf(CacheGroup group) {
        if (group.settings.dataSource() != null || dataSourceNames().length == 0) {
            return group.settings.dataSource();
        }
        try {
            return beans.resolveNamedBean(DataSource.class).getBeanName();
        } catch (NoSuchBeanDefinitionException e) {
            return null;
        }
    }

    /** If an error names {@code lockstep.follow.*} and there may be several DataSources, adds how to set that for just this one. */
    public String withFollowHint(CacheGroup group, String message) {
        String name = dataSourceNameOf(group);
        boolean applies =
                dataSourceNames().length > 1 || !followSettings.dataSource().isEmpty();
        return name != null && applies && message.contains("lockstep.follow.")
                ? message.stripTrailing() + "\n" + FollowSettings.hint(followSettings, name)
                : message;
    }

    /** The source of the group's DataSource. Each call also checks and applies what this group's settings need of the shared source. */
    public synchronized ValueSource getOrOpen(CacheGroup group) throws SQLException {
        if (closed) {
            throw new IllegalStateException(
                    "The cache '" + group.pattern + "' was used after its application context was closed");
        }
        String[] beanNames = dataSourceNames();
        // Soon-equal caches need neither a database nor Redis's replication IDs.
        if (beanNames.length == 0 && group.isSoonEqual()) {
            ValueSource nonJdbc = openSources.get(NO_DATA_SOURCE_KEY);
            if (nonJdbc == null) {
                nonJdbc = new NonJdbcSource(CachedDatabase.of(lockstep(), NonJdbcSource.NO_DATA_SOURCE));
                openSources.put(NO_DATA_SOURCE_KEY, nonJdbc);
            }
            return nonJdbc;
        }
        String name = dataSourceNameOf(group);
        if (name == null || !beans.containsBean(name) || !beans.isTypeMatch(name, DataSource.class)) {
            throw new IllegalStateException(missingDataSourceMessage(group, beanNames));
        }
        DataSource dataSource = JdbcSource.unwrapTransactionAware(beans.getBean(name, DataSource.class));
        CachedDatabase cachedDatabase = configureDatabase(group, dataSource, FollowSettings.of(followSettings, name));
        if (!group.isSoonEqual()) {
            requireSecondConnection(group, dataSource);
            // Fails if Redis reports no replication IDs, as with some proxies and managed services.
            cachedDatabase.checkRedis();
        }
        ValueSource valueSource = openSources.get(dataSource);
        if (valueSource == null) {
            valueSource = new JdbcSource(dataSource, cachedDatabase, hasJta());
            openSources.put(dataSource, valueSource);
            beans.registerDependentBean(name, BEAN); // so that the caches close before the pool
        }
        if (valueSource.supportsServerCheck() && valueSource instanceof JdbcSource jdbc) {
            // Proxy this database's connections from now on, to verify which server answers each load.
            beans.getBeanProvider(DataSourceWatcher.class).ifAvailable(watch -> watch.add(jdbc));
            if (group.settings.followsAuto()) {
                jdbc.recordAllConnections();
            }
        }
        return valueSource;
    }

    private CachedDatabase configureDatabase(CacheGroup group, DataSource dataSource, FollowedDataSource follow) {
        CachedDatabase cachedDatabase = cachedDatabases.computeIfAbsent(
                dataSource,
                any -> CachedDatabase.of(lockstep(), any)
                        .followAs(follow.url(), follow.username(), follow.password())
                        .maxSlotWalBytes(followSettings.maxSlotWalSize().toBytes()));
        if (group.settings.followsAuto()) {
            try {
                cachedDatabase.followTables(String.join(",", follow.tables()));
            } catch (IllegalArgumentException e) {
                throw new IllegalStateException(withFollowHint(group, "lockstep.follow.tables: " + e.getMessage()), e);
            }
        }
        return cachedDatabase;
    }

    /** With a pool of one, each query of the application would end with the pool's timeout, which does not name the cause. */
    private static void requireSecondConnection(CacheGroup group, DataSource dataSource) {
        BeanWrapper pool = new BeanWrapperImpl(dataSource);
        if (pool.isReadableProperty(HIKARI_POOL_SIZE)
                && Integer.valueOf(1).equals(pool.getPropertyValue(HIKARI_POOL_SIZE))) {
            throw new IllegalStateException(group.mainSetting()
                    + " makes Lockstep reserve one database connection, but the pool has only one, so none is left"
                    + " for the application. Raise spring.datasource.hikari.maximum-pool-size to at least 2");
        }
    }

    private boolean hasJta() {
        return ClassUtils.isPresent("jakarta.transaction.UserTransaction", ValueSources.class.getClassLoader())
                && beans.getBeanNamesForType(JtaTransactionManager.class, true, false).length > 0;
    }

    private static String missingDataSourceMessage(CacheGroup group, String[] beanNames) {
        String property = group.mainSetting();
        String configuredName = group.settings.dataSource();
        if (beanNames.length == 0) {
            return property + " needs a database, and this application has no DataSource. Add one, for example with"
                    + " spring-boot-starter-jdbc and spring.datasource.url, or use database=soon-equal, which needs"
                    + " no DataSource but allows briefly stale reads";
        }
        String advice = "Set " + group.propertyPrefix() + ".data-source to the DataSource that holds the cached"
                + " data: " + String.join(" or ", beanNames);
        return configuredName == null
                ? property + " is set, but there are " + beanNames.length + " DataSources, and none is @Primary. "
                        + advice
                : "There is no DataSource '" + configuredName + "' for the cache '" + group.pattern + "'. " + advice;
    }

    /** Returns the caches' Redis client, and makes Spring close the caches before any client. */
    private Lockstep lockstep() {
        Lockstep lockstep = managers.isAutoConfigured() ? beans.getBean(Lockstep.class) : managers.defaultClient();
        Stream.of(Lockstep.class, RedisConnectionFactory.class)
                .flatMap(type -> Stream.of(beans.getBeanNamesForType(type)))
                .forEach(name -> beans.registerDependentBean(name, BEAN));
        return lockstep;
    }

    @Override
    public synchronized void close() {
        closed = true;
        openSources.values().forEach(ValueSource::close);
        openSources.clear();
    }
}
