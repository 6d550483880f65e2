package dev.lockstep.spring.database;

import dev.lockstep.readthrough.CacheSpec;
import dev.lockstep.readthrough.Changes;
import dev.lockstep.readthrough.DatabaseException;
import dev.lockstep.readthrough.ReadThrough;
import dev.lockstep.spring.database.LockstepDatabaseProperties.Level;
import dev.lockstep.spring.database.LockstepDatabaseProperties.Named;
import dev.lockstep.spring.internal.AnnotatedNames;
import dev.lockstep.spring.internal.CacheDefinition;
import dev.lockstep.spring.internal.CacheNames;
import dev.lockstep.spring.internal.DatabaseCacheFactory;
import dev.lockstep.spring.internal.EffectiveSettings;
import dev.lockstep.spring.internal.ExtendedManagers;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.cache.Cache;
import org.springframework.cache.interceptor.CacheOperation;
import org.springframework.core.annotation.Order;
import org.springframework.core.env.Environment;
import org.springframework.dao.DataAccessException;
import org.springframework.dao.DataAccessResourceFailureException;

/** The database caches of an application. */
@Order(0) // a cache's level comes first in its description
final class DatabaseCaches
        implements DatabaseCacheFactory, EffectiveSettings, SmartInitializingSingleton, AutoCloseable {

    private static final Logger log = LoggerFactory.getLogger(DatabaseCaches.class);

    private static final String MIGRATION =
            " Flyway and Liquibase find that file on the class path. Or let the application create"
                    + " the tables: lockstep.database.create-tables=true";

    private final ConfigurableListableBeanFactory beans;
    private final Environment environment;
    private final ValueSources sources;
    private final LockstepDatabaseProperties properties;
    private final ExtendedManagers managers;
    private final Map<String, CacheGroup> groups = new LinkedHashMap<>();
    private volatile Set<String> unnamed = Set.of();
    private volatile Set<String> unread = Set.of();

    DatabaseCaches(
            ConfigurableListableBeanFactory beans,
            Environment environment,
            LockstepDatabaseProperties properties,
            ExtendedManagers managers) {
        this.beans = beans;
        this.environment = environment;
        this.properties = properties;
        this.managers = managers;
        sources = new ValueSources(beans, properties.follow(), managers);
        properties.cache().forEach((pattern, settings) -> {
            if (settings.database() != null) {
                groups.put(pattern, new CacheGroup(pattern, settings, managers, this::open));
            }
        });
    }

    @Override
    public CacheNames names() {
        return new CacheNames(groups.keySet());
    }

    @Override
    public Cache create(String pattern, CacheDefinition definition) {
        return new DatabaseCache(Objects.requireNonNull(groups.get(pattern)), definition);
    }

    @Override
    public boolean hasCreated(Cache cache) {
        return cache instanceof DatabaseCache;
    }

    @Override
    public Map<String, String> caches() {
        Map<String, String> caches = new LinkedHashMap<>();
        groups.forEach((pattern, group) -> {
            Named settings = group.settings;
            String source = sources.nameOf(group);
            caches.put(
                    pattern,
                    group.levelName()
                            + (source == null ? "" : " on " + source)
                            + (settings.follow().isEmpty() || settings.database() == Level.PREPARE
                                    ? ""
                                    : ", follows " + String.join(" ", settings.follow()))
                            + (settings.rollout() ? ", rollout" : "")
                            + (group.fillsOnPut() ? ", fill-on-put" : "")
                            + (settings.strict() ? ", strict" : "")
                            + (unread.contains(pattern) ? " (no @Cacheable names it)" : ""));
        });
        return caches;
    }

    @Override
    public Map<String, String> ineffectiveProperties() {
        Map<String, String> ineffective = new LinkedHashMap<>();
        properties.cache().forEach((pattern, settings) -> {
            String property = CacheNames.property("lockstep.cache", pattern);
            if (settings.database() == null) {
                ineffective.put(property, property + ".database is not set");
            } else if (settings.database() == Level.PREPARE
                    && !settings.follow().isEmpty()) {
                ineffective.put(property + ".follow", "the cache is on prepare");
            }
        });
        return ineffective;
    }

    @Override
    public Map<String, String> healthDetails() {
        Map<String, String> details = new LinkedHashMap<>();
        groups.forEach((pattern, group) -> {
            if (!group.settings.follow().isEmpty()) {
                details.put(
                        "cache " + pattern,
                        (unnamed.contains(pattern) ? "no annotation names it; " : "") + group.opener.following());
            }
        });
        return details;
    }

    private CacheSpec<Object> spec(CacheGroup group) {
        CacheSpec<Object> spec = CacheSpecs.of(group, managers.isAutoConfigured(), environment);
        if (group.settings.follow().isEmpty() || group.opener.level() == Level.PREPARE) {
            return spec;
        }
        if (group.opener.level() == Level.SOON_EQUAL) {
            throw new IllegalStateException(group.mainSetting() + " needs never-older. Remove " + group.levelSetting());
        }
        try {
            return spec.follow(
                    String.join(",", group.settings.follow()),
                    properties.follow().bound());
        } catch (IllegalArgumentException e) {
            throw new IllegalStateException(group.mainSetting() + ": " + e.getMessage(), e);
        }
    }

    private CacheOpener.OpenCache open(CacheGroup group) {
        KeyResolver keys = group.rootKeys();
        try {
            ValueSource source = sources.of(group);
            ReadThrough<Object, Object> values = values(source, keys, spec(group));
            if (group.opener.level() == Level.PREPARE) {
                forget(group.pattern, values, keys);
            }
            return new CacheOpener.OpenCache(values, source);
        } catch (DatabaseException e) {
            throw new IllegalStateException(
                    group.mainSetting() + ": " + e.getMessage() + (e.isTableMissing() ? MIGRATION : ""), e);
        } catch (SQLException e) {
            throw new DataAccessResourceFailureException(
                    "The database of the cache " + group.pattern + " cannot be reached: " + e.getMessage(), e);
        }
    }

    private ReadThrough<Object, Object> values(ValueSource source, KeyResolver keys, CacheSpec<Object> spec)
            throws SQLException {
        try {
            return source.caches().cacheIn(keys.defaultNamespace(), keys.cacheName(), spec);
        } catch (DatabaseException e) {
            if (!properties.database().createTables() || !e.isTableMissing()) {
                throw e;
            }
            try {
                source.createTables();
            } catch (DataAccessResourceFailureException away) {
                throw away;
            } catch (DataAccessException refusal) {
                throw new IllegalStateException(
                        "lockstep.database.create-tables=true, but the database refuses it ("
                                + refusal.getMostSpecificCause().getMessage() + "). " + e.getMessage(),
                        refusal);
            }
            return source.caches().cacheIn(keys.defaultNamespace(), keys.cacheName(), spec);
        }
    }

    /**
     * Clears the entries that never-older processes kept earlier. Other processes may not have reported changes since, so these
     * entries must be void when never-older processes return. Does not wait, since Redis may be away.
     */
    private static void forget(String name, ReadThrough<Object, Object> values, KeyResolver keys) {
        Changes all = new Changes();
        keys.evictionOfAllPrefixes().addTo(all, values);
        CompletableFuture.runAsync(all::afterwards, CacheOpener::inBackground).whenComplete((done, failure) -> {
            if (failure != null) {
                log.error(
                        "Older entries of the cache {} were not removed. Restart this process before"
                                + " others make the cache never-older",
                        name,
                        failure);
            }
        });
    }

    /** Visits the caches whose database can be reached. Called after all of the application was made. */
    void forEach(Consumer<ReadThrough<?, ?>> visitor) {
        groups.values().stream()
                .filter(DatabaseCaches::tryOpen)
                .forEach(group -> visitor.accept(group.opener.get().values()));
    }

    /** Opens all caches, after everything else was made, migrations of the database included. */
    @Override
    public void afterSingletonsInstantiated() {
        if (beans.containsBean("org.springframework.cache.config.internalCacheAspect")) {
            throw new IllegalStateException("lockstep.cache.*.database is set for " + String.join(", ", groups.keySet())
                    + ", but @EnableCaching has mode = ASPECTJ. Expected AdviceMode.PROXY, its default");
        }
        openAll();
        TemplateDeletions deletions = new TemplateDeletions(groups.values(), managers);
        if (!deletions.isEmpty()) {
            managers.setKeyCommandListener(deletions);
        }
        Map<String, List<CacheOperation>> operations = managers.operations();
        Set<String> annotated = operations.keySet();
        unnamed = patternsWithout(annotated);
        unread = patternsWithout(AnnotatedNames.read(operations));
        for (CacheGroup group : groups.values()) {
            if (unnamed.contains(group.pattern) && !group.fillsOnPut()) {
                log.warn(
                        "{} is set, but no annotation names that cache. The annotations have {}. Check its spelling,"
                                + " unless your code or a lazy bean asks for it",
                        group.property(),
                        annotated);
            }
        }
    }

    private Set<String> patternsWithout(Collection<String> caches) {
        CacheNames names = names();
        Set<String> rest = new HashSet<>(groups.keySet());
        caches.forEach(cache -> rest.remove(names.match(cache, true)));
        return rest;
    }

    /** Tells what is wrong with all of them, so that one more start is enough. */
    private void openAll() {
        List<IllegalStateException> wrong = new ArrayList<>();
        for (CacheGroup group : groups.values()) {
            try {
                tryOpen(group);
            } catch (IllegalStateException e) {
                wrong.add(e);
            }
        }
        if (!wrong.isEmpty()) {
            throw wrong.size() == 1
                    ? wrong.get(0)
                    : new IllegalStateException(
                            wrong.stream().map(Throwable::getMessage).distinct().collect(Collectors.joining("\n")),
                            wrong.get(0));
        }
    }

    private static boolean tryOpen(CacheGroup group) {
        try {
            group.opener.get();
            return true;
        } catch (DataAccessResourceFailureException e) {
            log.warn("{}. It is tried again with the next call", e.getMessage());
            return false;
        }
    }

    @Override
    public void close() {
        sources.close();
    }
}
