package dev.lockstep.spring.database;

import dev.lockstep.client.Lockstep;
import dev.lockstep.readthrough.CachedDatabase;
import dev.lockstep.spring.database.LockstepDatabaseProperties.Follow;
import dev.lockstep.spring.database.LockstepDatabaseProperties.Level;
import dev.lockstep.spring.internal.ExtendedManagers;
import java.sql.SQLException;
import java.util.HashMap;
import java.util.Map;
import java.util.stream.Stream;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.NoSuchBeanDefinitionException;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.transaction.jta.JtaTransactionManager;
import org.springframework.util.ClassUtils;

/** The databases of an application, each of which is opened once for all of its caches. */
final class ValueSources implements AutoCloseable {

    static final String BEAN = "lockstepDatabaseCaches";

    private final ConfigurableListableBeanFactory beans;
    private final Follow follow;
    private final ExtendedManagers managers;
    private final Map<Object, ValueSource> open = new HashMap<>();
    /** Outlives a database that is away, since it remembers that the application has started. */
    private final Map<DataSource, CachedDatabase> begun = new HashMap<>();

    private boolean closed;

    ValueSources(ConfigurableListableBeanFactory beans, Follow follow, ExtendedManagers managers) {
        this.managers = managers;
        this.beans = beans;
        this.follow = follow;
    }

    private String[] dataSourceNames() {
        return ClassUtils.isPresent("org.springframework.jdbc.datasource.DataSourceUtils", null)
                ? beans.getBeanNamesForType(DataSource.class)
                : new String[0];
    }

    /** The bean that the group names, or else the one that Spring would inject; null if there is none. */
    @Nullable
    String nameOf(CacheGroup group) {
        if (group.settings.dataSource() != null || dataSourceNames().length == 0) {
            return group.settings.dataSource();
        }
        try {
            return beans.resolveNamedBean(DataSource.class).getBeanName();
        } catch (NoSuchBeanDefinitionException e) {
            return null;
        }
    }

    synchronized ValueSource of(CacheGroup group) throws SQLException {
        Level level = group.opener.level();
        if (closed) {
            throw new IllegalStateException(
                    "The cache " + group.pattern + " was used after its application was closed");
        }
        String[] known = dataSourceNames();
        if (known.length == 0 && level == Level.SOON_EQUAL) {
            ValueSource elsewhere = open.get(this);
            if (elsewhere == null) {
                elsewhere = new UnknownSource(CachedDatabase.of(lockstep(), UnknownSource.NONE));
                open.put(this, elsewhere);
            }
            return elsewhere;
        }
        String name = nameOf(group);
        if (name == null || !beans.containsBean(name) || !beans.isTypeMatch(name, DataSource.class)) {
            throw new IllegalStateException(refusal(group, known));
        }
        DataSource source = JdbcSource.plain(beans.getBean(name, DataSource.class));
        CachedDatabase caches = begun.computeIfAbsent(
                source,
                any -> CachedDatabase.of(lockstep(), any)
                        .followAs(follow.url(), follow.username(), follow.password())
                        .maxSlotWalBytes(follow.maxSlotWalSize().toBytes()));
        if (level != Level.SOON_EQUAL) {
            caches.checkRedis();
        }
        ValueSource one = open.get(source);
        if (one == null) {
            one = new JdbcSource(source, caches, hasJta());
            open.put(source, one);
            beans.registerDependentBean(name, BEAN); // so that its connections are given back in time
        }
        if (one.canBeAsked() && one instanceof JdbcSource jdbc) {
            beans.getBeanProvider(ConnectionWatch.class).ifAvailable(watch -> watch.add(jdbc));
        }
        return one;
    }

    private boolean hasJta() {
        return ClassUtils.isPresent("jakarta.transaction.UserTransaction", ValueSources.class.getClassLoader())
                && beans.getBeanNamesForType(JtaTransactionManager.class, true, false).length > 0;
    }

    private static String refusal(CacheGroup group, String[] known) {
        String property = group.levelSetting();
        String wanted = group.settings.dataSource();
        if (known.length == 0) {
            return property + " needs a database, and this application has no DataSource. Add one, such as by"
                    + " spring-boot-starter-jdbc and spring.datasource.url, or use soon-equal";
        }
        String which = "Say which one its values come from by " + group.property() + ".data-source="
                + String.join(" or ", known);
        return wanted == null
                ? property + ", but there are " + known.length + " DataSources, and none is @Primary. " + which
                : "There is no DataSource " + wanted + " for the cache " + group.pattern + ". " + which;
    }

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
        open.values().forEach(ValueSource::close);
        open.clear();
    }
}
