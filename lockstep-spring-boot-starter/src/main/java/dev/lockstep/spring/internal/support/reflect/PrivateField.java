package dev.lockstep.spring.internal.support.reflect;

import java.lang.reflect.Field;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/** The private fields of Spring, Hibernate and MyBatis that the starter uses, each with what is lost if a release lacks it. */
public enum PrivateField {
    CACHE_MAP(
            "org.springframework.cache.support.AbstractCacheManager",
            "cacheMap",
            "Lockstep's cache features are disabled for the application's own cache managers"),
    SIMPLE_KEY_PARAMS("org.springframework.cache.interceptor.SimpleKey", "params", "database caches fail to start"),
    FACTORY_CONFIGURATION(
            "org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory",
            "configuration",
            "a RedisStaticMasterReplicaConfiguration is not recognized"),
    TEMPLATE_TRANSACTION_SUPPORT(
            "org.springframework.data.redis.core.RedisTemplate",
            "enableTransactionSupport",
            "Lockstep's cache features are disabled for custom cache writers that use a RedisTemplate"),
    READ_ONLY_DATA_SOURCE(
            "org.springframework.jdbc.datasource.LazyConnectionDataSourceProxy",
            "readOnlyDataSource",
            "each LazyConnectionDataSourceProxy is assumed to route reads to a replica"),
    JDBC_TEMPLATE_LOGGER(
            "org.springframework.jdbc.support.JdbcAccessor",
            "logger",
            "with database caches, Spring Boot's JdbcTemplate logs under the name of Lockstep's subclass"),
    PERSISTENCE_UNIT_MANAGER(
            "org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean",
            "internalPersistenceUnitManager",
            "database caches cannot observe JPA queries outside of transactions"),
    JTA_DATA_SOURCE(
            "org.springframework.orm.jpa.persistenceunit.DefaultPersistenceUnitManager",
            "defaultJtaDataSource",
            "database caches cannot observe JPA queries outside of transactions"),
    ENTITIES_BY_KEY(
            "org.hibernate.engine.internal.StatefulPersistenceContext",
            "entitiesByKey",
            "database caches store nothing once a request has loaded a JPA entity"),
    ENTITIES_BY_UNIQUE_KEY(
            "org.hibernate.engine.internal.StatefulPersistenceContext",
            "entitiesByUniqueKey",
            "database caches store nothing once a request has loaded a JPA entity"),
    MAPPER_CACHES(
            "org.apache.ibatis.executor.CachingExecutor",
            "tcm",
            "caches with follow=auto use a short TTL instead of invalidation for MyBatis queries"),
    REUSED_STATEMENTS(
            "org.apache.ibatis.executor.ReuseExecutor",
            "statementMap",
            "when MyBatis uses the REUSE executor, caches with follow=auto rely on a short TTL instead of"
                    + " invalidation");

    private final String owner;
    private final String fieldName;
    private final String consequence;

    /** Resolved at first use, since most applications need only some of the classes. */
    @SuppressWarnings("ImmutableEnumChecker")
    private volatile @Nullable Field field;

    PrivateField(String owner, String fieldName, String consequence) {
        this.owner = owner;
        this.fieldName = fieldName;
        this.consequence = consequence;
    }

    /** What is lost, by the name of each field that a class on the class path lacks. */
    public static Map<String, String> missing() {
        Map<String, String> missing = new TreeMap<>();
        for (PrivateField member : values()) {
            if (member.isOwnerPresent() && !member.exists()) {
                missing.put(member.shortName(), member.consequence);
            }
        }
        return missing;
    }

    public boolean exists() {
        return find() != null;
    }

    /** @throws IllegalStateException if the field is missing */
    public @Nullable Object get(Object target) {
        return ReflectionUtils.getField(require(), target);
    }

    /** @throws IllegalStateException if the field is missing */
    public void set(Object target, Object value) {
        ReflectionUtils.setField(require(), target, value);
    }

    /** @throws IllegalStateException if the field is missing */
    public Field require() {
        Field found = find();
        if (found == null) {
            throw new IllegalStateException("this version of Spring is not supported (missing field " + shortName()
                    + "). Upgrade Lockstep, or downgrade Spring");
        }
        return found;
    }

    private boolean isOwnerPresent() {
        return ClassUtils.isPresent(owner, PrivateField.class.getClassLoader());
    }

    private @Nullable Field find() {
        Field found = field;
        if (found == null && isOwnerPresent()) {
            Field declared = ReflectionUtils.findField(
                    ClassUtils.resolveClassName(owner, PrivateField.class.getClassLoader()), fieldName);
            found = declared != null && declared.trySetAccessible() ? declared : null;
            field = found;
        }
        return found;
    }

    private String shortName() {
        return ClassUtils.getShortName(owner) + "." + fieldName;
    }
}
