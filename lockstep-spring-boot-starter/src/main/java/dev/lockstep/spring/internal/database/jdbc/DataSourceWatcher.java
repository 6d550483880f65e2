package dev.lockstep.spring.internal.database.jdbc;

import dev.lockstep.spring.internal.database.load.CachedCall;
import dev.lockstep.spring.internal.database.load.PendingLoad;
import dev.lockstep.spring.internal.database.orm.MyBatisCacheBypass;
import dev.lockstep.spring.internal.support.AutoConfiguredBeans;
import dev.lockstep.spring.internal.support.reflect.Delegates;
import dev.lockstep.spring.internal.support.reflect.PrivateField;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import javax.sql.DataSource;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.apache.commons.logging.LogFactory;
import org.apache.ibatis.mapping.Environment;
import org.apache.ibatis.session.Configuration;
import org.apache.ibatis.session.SqlSession;
import org.apache.ibatis.session.defaults.DefaultSqlSessionFactory;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.core.InfrastructureProxy;
import org.springframework.jdbc.core.JdbcOperations;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.core.namedparam.NamedParameterJdbcOperations;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.SmartDataSource;
import org.springframework.jdbc.datasource.TransactionAwareDataSourceProxy;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.transaction.support.TransactionSynchronizationUtils;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Inserts a DataSource proxy below JdbcTemplate, JPA, MyBatis and transaction managers, so that a cache can verify which database server
 * answered a load. A replica's answer may be stale, and must not be cached.
 *
 * <p>Without a transaction, these frameworks return their connection before the method ends. So during a load, the proxy hands out
 * connection wrappers that check their server on {@code close()}. With {@code follow=auto}, a cache must also see each load's SQL, so this
 * class makes loads bypass the shared caches of JPA and MyBatis.
 *
 * <p>The DataSource bean stays as it is, since Spring Boot reads its fields. Binding one connection to the whole method would be simpler,
 * but a transaction within the method would then wait for a second connection.
 */
public final class DataSourceWatcher implements BeanPostProcessor {

    private static final ClassLoader CLASS_LOADER = DataSourceWatcher.class.getClassLoader();
    private static final boolean JPA_PRESENT =
            ClassUtils.isPresent("jakarta.persistence.EntityManagerFactory", CLASS_LOADER)
                    && ClassUtils.isPresent("org.springframework.orm.jpa.EntityManagerHolder", CLASS_LOADER);
    private static final boolean MYBATIS_PRESENT =
            ClassUtils.isPresent("org.apache.ibatis.session.SqlSessionFactory", CLASS_LOADER);

    /** A JdbcClient has a NamedParameterJdbcTemplate, which has the JdbcTemplate. */
    private static final int MAX_TEMPLATE_DEPTH = 3;

    /** The databases that have caches. The watcher offers every pool to each; its {@code routes} keep those that may lead to it. */
    private final List<JdbcSource> sources = new CopyOnWriteArrayList<>();

    /** The DataSources that have been wrapped. Guarded by this. */
    private final Set<DataSource> pools = Collections.newSetFromMap(new WeakHashMap<>());

    private final ConfigurableListableBeanFactory beans;
    private final boolean followsAuto;

    /** Why a cache of JPA or MyBatis cannot be bypassed, and so may hide queries; null if there is no such cache. Guarded by this. */
    private @Nullable String hiddenReads;

    public DataSourceWatcher(ConfigurableListableBeanFactory beans, boolean followsAuto) {
        this.beans = beans;
        this.followsAuto = followsAuto;
    }

    /** Watches the connections of this database from now on. */
    synchronized void add(JdbcSource source) {
        if (!sources.contains(source)) {
            pools.forEach(source.routes::add);
            source.hiddenReads = hiddenReads;
            sources.add(source);
        }
    }

    private synchronized void onHiddenReads(String reason) {
        hiddenReads = reason;
        sources.forEach(source -> source.hiddenReads = reason);
    }

    private synchronized void register(DataSource pool) {
        if (pools.add(pool)) {
            sources.forEach(source -> source.routes.add(pool));
        }
    }

    /** Gets a connection through each cached database's {@link JdbcSource} in turn, since a routing DataSource may lead to any of them. */
    private Connection acquireConnection(DataSource pool, JdbcSource.ConnectionSupplier direct) throws Throwable {
        JdbcSource.ConnectionSupplier chain = direct;
        for (JdbcSource source : sources) {
            JdbcSource.ConnectionSupplier next = chain;
            chain = source.routes.contains(pool) ? () -> source.acquire(next) : () -> source.acquireUnrelated(next);
        }
        try {
            Connection connection = chain.get();
            CachedCall.onConnectionRequested(/* served= */ true);
            return connection;
        } catch (SQLException e) {
            CachedCall.onConnectionRequested(sources.stream().anyMatch(JdbcSource::holdsConnection));
            throw e;
        }
    }

    @Override
    public Object postProcessBeforeInitialization(Object bean, String name) {
        if (bean instanceof JdbcTemplate template
                && bean.getClass() == JdbcTemplate.class
                && AutoConfiguredBeans.contains(beans, name)) {
            DataSource pool = template.getDataSource();
            return pool == null ? bean : new WatchedTemplate(template, pool, wrap(pool));
        }
        if (bean instanceof DataSourceTransactionManager transactions && transactions.getDataSource() != null) {
            transactions.setDataSource(wrap(transactions.getDataSource()));
        } else if (JPA_PRESENT) {
            Jpa.watch(bean, this);
            if (followsAuto) {
                SharedCaches.bypass(bean);
            }
        }
        return bean;
    }

    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
        Object target = AopProxyUtils.getSingletonTarget(bean);
        watchTemplates(target == null ? bean : target, /* depth= */ 0);
        if (JPA_PRESENT && followsAuto) {
            SharedCaches.check(bean, this::onHiddenReads);
        }
        if (MYBATIS_PRESENT) {
            MyBatis.watch(bean, this);
        }
        return bean;
    }

    /** Looks into fields too: many beans make their own template from the DataSource. */
    private void watchTemplates(@Nullable Object owner, int depth) {
        if (owner instanceof JdbcTemplate template) {
            // A subclass, or the proxy of a scope, may choose its DataSource for each call.
            if (template.getClass() == JdbcTemplate.class && template.getDataSource() != null) {
                template.setDataSource(wrap(template.getDataSource()));
            }
        } else if (owner != null && depth < MAX_TEMPLATE_DEPTH) {
            Delegates.fieldValues(owner, field -> isTemplate(field.getType()))
                    .forEach(template -> watchTemplates(template, depth + 1));
        }
    }

    private static boolean isTemplate(Class<?> type) {
        return JdbcOperations.class.isAssignableFrom(type)
                || NamedParameterJdbcOperations.class.isAssignableFrom(type)
                || type == JdbcClient.class;
    }

    private DataSource wrap(DataSource pool) {
        // A proxy would hide these types, which Spring treats specially. The first includes the proxies made here.
        if (pool instanceof InfrastructureProxy
                || pool instanceof SmartDataSource
                || pool instanceof TransactionAwareDataSourceProxy) {
            return pool;
        }
        register(pool);
        // As an InfrastructureProxy it shares the transactions of the pool itself.
        ProxyFactory proxy = new ProxyFactory(DataSource.class, InfrastructureProxy.class);
        if (canBeSubclassed(pool.getClass())) { // for code that casts what getDataSource() returns
            proxy.setTargetClass(pool.getClass());
            proxy.setProxyTargetClass(true);
        }
        proxy.addAdvice((MethodInterceptor) call -> {
            if (call.getMethod().getDeclaringClass() == InfrastructureProxy.class) {
                return TransactionSynchronizationUtils.unwrapResourceIfNecessary(pool);
            }
            return call.getMethod().getName().equals("getConnection")
                    ? acquireConnection(pool, () -> (Connection) Objects.requireNonNull(invoke(pool, call)))
                    : invoke(pool, call);
        });
        return (DataSource) proxy.getProxy();
    }

    private static @Nullable Object invoke(DataSource pool, MethodInvocation call) throws Throwable {
        return AopUtils.invokeJoinpointUsingReflection(pool, call.getMethod(), call.getArguments());
    }

    /** Whether a class proxy would work: it must intercept every method, and be free to return a plain {@code Connection}. */
    private static boolean canBeSubclassed(Class<?> type) {
        for (Method method : type.getMethods()) {
            Class<?> result = method.getReturnType();
            if ((Modifier.isFinal(method.getModifiers()) && method.getDeclaringClass() != Object.class)
                    || (result != Connection.class && Connection.class.isAssignableFrom(result))) {
                return false;
            }
        }
        return Modifier.isPublic(type.getModifiers())
                && !Modifier.isFinal(type.getModifiers())
                && !type.isSealed()
                && !type.getModule().isNamed();
    }

    /** Replaces Spring Boot's JdbcTemplate. It uses the proxy, but shows the application the real pool. Not final: aspects extend it. */
    static class WatchedTemplate extends JdbcTemplate {

        private final DataSource pool;
        private final DataSource watched;

        WatchedTemplate(JdbcTemplate original, DataSource pool, DataSource watched) {
            this.pool = pool;
            this.watched = watched;
            ReflectionUtils.shallowCopyFieldState(original, this);
            // Keep JdbcTemplate's logger name, by which applications enable SQL logging. The field is final.
            if (PrivateField.JDBC_TEMPLATE_LOGGER.exists()) {
                PrivateField.JDBC_TEMPLATE_LOGGER.set(this, LogFactory.getLog(JdbcTemplate.class));
            }
        }

        @Override
        @SuppressWarnings("ReferenceEquality")
        protected DataSource obtainDataSource() {
            DataSource source = super.obtainDataSource();
            return source == pool ? watched : source;
        }

        /** Returns the proxy during a cache load, which may use the DataSource directly. */
        @Override
        @SuppressWarnings("ReferenceEquality")
        public @Nullable DataSource getDataSource() {
            DataSource source = super.getDataSource();
            return source == pool && CachedCall.isLoading() ? watched : source;
        }
    }

    private static final class Jpa {

        static void watch(Object bean, DataSourceWatcher watch) {
            if (bean instanceof LocalContainerEntityManagerFactoryBean factory
                    && factory.getDataSource() != null
                    && isWithoutJta(factory)) {
                factory.setDataSource(watch.wrap(factory.getDataSource()));
            }
        }

        /** The factory has a setter for each kind of DataSource, but one getter for both. */
        private static boolean isWithoutJta(LocalContainerEntityManagerFactoryBean factory) {
            Object units = PrivateField.PERSISTENCE_UNIT_MANAGER.exists() && PrivateField.JTA_DATA_SOURCE.exists()
                    ? PrivateField.PERSISTENCE_UNIT_MANAGER.get(factory)
                    : null;
            return units != null && PrivateField.JTA_DATA_SOURCE.get(units) == null;
        }
    }

    private static final class MyBatis {

        static void watch(Object bean, DataSourceWatcher watch) {
            Configuration settings = null;
            if (bean instanceof DefaultSqlSessionFactory sessions) {
                settings = sessions.getConfiguration();
            } else if (bean instanceof SqlSession template && !AopUtils.isAopProxy(bean)) {
                settings = template.getConfiguration(); // its factory may be no bean
            }
            Environment original = settings == null ? null : settings.getEnvironment();
            if (settings != null && original != null) {
                settings.setEnvironment(new Environment(
                        original.getId(), original.getTransactionFactory(), watch.wrap(original.getDataSource())));
                if (watch.followsAuto) {
                    MyBatisCacheBypass.install(settings, PendingLoad::autoFollowLoads, watch::onHiddenReads);
                }
            }
        }
    }
}
