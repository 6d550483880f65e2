package dev.lockstep.spring.internal.reflect;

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
            "the caches of the application's own cache managers are not extended"),
    SIMPLE_KEY_PARAMS(
            "org.springframework.cache.interceptor.SimpleKey",
            "params",
            "database caches cannot open, since they cannot distinguish keys with several arguments"),
    FACTORY_CONFIGURATION(
            "org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory",
            "configuration",
            "a static list of a primary and its replicas is not recognized"),
    TEMPLATE_TRANSACTION_SUPPORT(
            "org.springframework.data.redis.core.RedisTemplate",
            "enableTransactionSupport",
            "caches whose custom writer uses a RedisTemplate are not extended"),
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
            "database caches do not see JPA's queries outside of transactions"),
    JTA_DATA_SOURCE(
            "org.springframework.orm.jpa.persistenceunit.DefaultPersistenceUnitManager",
            "defaultJtaDataSource",
            "database caches do not see JPA's queries outside of transactions"),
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
            "with follow=auto and MyBatis, values expire within the staleness bound"),
    REUSED_STATEMENTS(
            "org.apache.ibatis.executor.ReuseExecutor",
            "statementMap",
            "with follow=auto and MyBatis' REUSE executor, values expire within the staleness bound");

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

    public String fieldName() {
        return fieldName;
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
            throw new IllegalStateException("this version of Spring has no " + shortName());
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
