package dev.lockstep.spring.internal.database;

import dev.lockstep.readthrough.CacheSpec;
import dev.lockstep.readthrough.Changes;
import dev.lockstep.readthrough.DatabaseException;
import dev.lockstep.readthrough.FollowRule;
import dev.lockstep.readthrough.ReadThrough;
import dev.lockstep.spring.internal.cache.common.AnnotatedNames;
import dev.lockstep.spring.internal.cache.common.BeanMethod;
import dev.lockstep.spring.internal.cache.common.CacheDefinition;
import dev.lockstep.spring.internal.cache.common.CacheNames;
import dev.lockstep.spring.internal.cache.common.DatabaseCacheFactory;
import dev.lockstep.spring.internal.cache.common.ExtendedManagers;
import dev.lockstep.spring.internal.database.LockstepDatabaseProperties.Level;
import dev.lockstep.spring.internal.database.LockstepDatabaseProperties.Named;
import dev.lockstep.spring.internal.database.eviction.TemplateDeletions;
import dev.lockstep.spring.internal.database.follow.FollowedMethods;
import dev.lockstep.spring.internal.database.group.CacheGroup;
import dev.lockstep.spring.internal.database.group.CacheOpener;
import dev.lockstep.spring.internal.database.group.KeyResolver;
import dev.lockstep.spring.internal.database.group.ValueSource;
import dev.lockstep.spring.internal.database.jdbc.FollowSettings;
import dev.lockstep.spring.internal.database.jdbc.ValueSources;
import dev.lockstep.spring.internal.support.EffectiveSettings;
import dev.lockstep.spring.internal.support.StartupFailures;
import java.sql.SQLException;
import java.time.Duration;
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
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.cache.Cache;
import org.springframework.cache.interceptor.CacheInterceptor;
import org.springframework.cache.interceptor.CacheOperation;
import org.springframework.core.annotation.Order;
import org.springframework.core.env.Environment;
import org.springframework.dao.DataAccessException;
import org.springframework.dao.DataAccessResourceFailureException;
import org.springframework.util.function.SingletonSupplier;

/**
 * Creates, opens and describes an application's database caches: the Spring caches that {@code lockstep.cache.NAME.database} keeps
 * consistent with a database.
 */
@Order(0) // a cache's level comes first in its description
public final class DatabaseCaches
        implements DatabaseCacheFactory, EffectiveSettings, SmartInitializingSingleton, AutoCloseable {

    private static final Logger log = LoggerFactory.getLogger(DatabaseCaches.class);

    private static final String MIGRATION_ADVICE =
            " Flyway and Liquibase can load that file from the classpath. Alternatively, let the application create"
                    + " the tables: lockstep.database.create-tables=true";

    private final ConfigurableListableBeanFactory beans;
    private final Environment environment;
    private final ValueSources sources;

    private final LockstepDatabaseProperties properties;
    private final ExtendedManagers managers;

    private final Map<String, CacheGroup> groups = new LinkedHashMap<>();
    private final Set<String> exclusions = new HashSet<>();
    /** The patterns that no cache annotation uses, and those that no {@code @Cacheable} uses. Both suggest a misspelt name. */
    private volatile Set<String> patternsWithoutAnnotation = Set.of();

    private volatile Set<String> patternsWithoutCacheable = Set.of();

    public DatabaseCaches(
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
            if (settings.database() == Level.NONE) {
                exclusions.add(pattern);
            } else if (settings.database() != null) {
                groups.put(
                        pattern,
                        new CacheGroup(pattern, settings, managers, followedMethods(pattern, settings), this::open));
            }
        });
    }

    /** Null unless the cache follows the change log by rules that name key columns, such as {@code product(id)}. */
    private @Nullable FollowedMethods followedMethods(String pattern, Named settings) {
        List<FollowRule> rules;
        try {
            rules = settings.follow().isEmpty() || settings.followsAuto() || settings.database() == Level.PREPARE
                    ? List.of()
                    : FollowRule.parse(String.join(",", settings.follow()));
        } catch (IllegalArgumentException e) {
            return null; // reported when the cache opens, together with the errors of other caches
        }
        return rules.isEmpty()
                ? null
                : new FollowedMethods(
                        rules,
                        name -> names().isBestMatch(pattern, name),
                        SingletonSupplier.of(() ->
                                beans.getBeanProvider(CacheInterceptor.class).getIfUnique()));
    }

    @Override
    public CacheNames names() {
        return new CacheNames(groups.keySet(), exclusions);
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
        activeGroups().forEach(group -> {
            caches.put(group.pattern, describe(group));
            if (group.followedMethods != null) {
                Map<String, String> methods = group.followedMethods.describe();
                methods.forEach((method, text) -> caches.put(group.pattern + " in " + method, text));
            }
        });
        return caches;
    }

    /** The group's line in the configuration report, such as {@code never-older on dataSource, follows auto}. */
    private String describe(CacheGroup group) {
        Named settings = group.settings;
        String source = sources.dataSourceNameOf(group);
        Duration staleIfError = group.staleIfError();
        boolean follows = !settings.follow().isEmpty() && settings.database() != Level.PREPARE;
        List<String> covered = CacheNames.hasWildcard(group.pattern) ? annotatedNames(group.pattern) : List.of();
        return group.levelName()
                + (source == null ? "" : " on " + source)
                + (follows ? ", follows " + String.join(", ", settings.follow()) : "")
                + (settings.isRollingOut() ? ", rollout" : "")
                + (group.fillsOnPut() ? ", fill-on-put" : "")
                + (settings.strict() ? ", strict" : "")
                + (staleIfError == null ? "" : ", stale-if-error " + staleIfError.toSeconds() + " s")
                + (covered.isEmpty() ? "" : ", covers " + covered)
                + (patternsWithoutCacheable.contains(group.pattern) ? " (not used by any @Cacheable)" : "");
    }

    private List<String> annotatedNames(String pattern) {
        CacheNames names = names();
        return managers.operations().keySet().stream()
                .filter(name -> names.isBestMatch(pattern, name))
                .sorted()
                .toList();
    }

    @Override
    public Map<String, String> ineffectiveProperties() {
        Map<String, String> ineffective = new LinkedHashMap<>();
        properties.cache().forEach((pattern, settings) -> {
            String property = CacheNames.property("lockstep.cache", pattern);
            if (settings.database() == null) {
                ineffective.put(
                        property, "these settings require " + property + ".database or " + property + ".follow");
            } else if (settings.database() == Level.PREPARE
                    && !settings.follow().isEmpty()) {
                ineffective.put(
                        property + ".follow",
                        "it does not apply with database=prepare, the migration step before database=never-older");
            } else if (settings.database() == Level.NONE && !settings.follow().isEmpty()) {
                ineffective.put(property + ".follow", property + ".database is none");
            }
            if (settings.staleIfError() != null
                    && settings.database() != null
                    && settings.database() != Level.NEVER_OLDER) {
                ineffective.put(property + ".stale-if-error", "it applies only to caches with database=never-older");
            }
        });
        if (!properties.follow().tables().isEmpty()
                && properties.cache().values().stream().noneMatch(Named::followsAuto)) {
            ineffective.put("lockstep.follow.tables", "no cache has follow=auto");
        }
        List<String> followed = groups.values().stream()
                .filter(group -> !group.settings.follow().isEmpty())
                .flatMap(group -> Stream.ofNullable(sources.dataSourceNameOf(group)))
                .distinct()
                .toList();
        for (String name : properties.follow().dataSource().keySet()) {
            if (followed.stream().noneMatch(bean -> FollowSettings.matches(name, bean))) {
                ineffective.put(
                        "lockstep.follow.data-source." + name,
                        "no cache follows a DataSource of that name, only " + followed);
            }
        }
        return ineffective;
    }

    @Override
    public Map<String, String> healthDetails() {
        Map<String, String> details = new LinkedHashMap<>();
        for (CacheGroup group : activeGroups()) {
            if (!group.settings.follow().isEmpty()) {
                details.put(
                        "cache " + group.pattern,
                        (patternsWithoutAnnotation.contains(group.pattern) ? "not used by any annotation; " : "")
                                + group.opener.describeFollowStatus());
                group.opener
                        .plans()
                        .forEach((method, plan) -> details.put(
                                "cache " + group.pattern + " in " + (method.isEmpty() ? "Cache.get" : method), plan));
            }
            group.unstoredLoads
                    .describe()
                    .forEach((cache, text) ->
                            details.merge("cache " + cache, text, (first, second) -> first + "; " + second));
        }
        return details;
    }

    /** Derives the settings of the underlying cache from Spring's, and adds the followed tables with their staleness bound. */
    private CacheSpec<Object> spec(CacheGroup group) {
        CacheSpec<Object> spec = CacheSpecs.of(group, managers.isAutoConfigured(), environment);
        if (group.settings.follow().isEmpty() || group.level == Level.PREPARE) {
            return spec;
        }
        if (group.level == Level.SOON_EQUAL) {
            throw new IllegalStateException(
                    group.mainSetting() + " requires database=never-older. Remove " + group.levelSetting());
        }
        try {
            return spec.follow(
                    String.join(",", group.settings.follow()),
                    properties.follow().bound());
        } catch (IllegalArgumentException e) {
            throw new IllegalStateException(group.mainSetting() + ": " + e.getMessage(), e);
        }
    }

    /** Opens a group's database, and the {@code ReadThrough} that all its caches share. */
    private CacheOpener.OpenCache open(CacheGroup group) {
        // The key mapping of the group's representative cache supplies the name and the default key prefix.
        KeyResolver resolver = group.rootResolver();
        try {
            ValueSource source = sources.getOrOpen(group);
            ReadThrough<Object, Object> readThrough = createReadThrough(source, resolver, spec(group));
            if (group.level == Level.PREPARE) {
                clearLeftoverEntries(group.pattern, readThrough, resolver);
            }
            if (group.followedMethods != null) {
                group.followedMethods.readColumns(source::columnsOf);
            }
            return new CacheOpener.OpenCache(readThrough, source);
        } catch (DatabaseException e) {
            // The message names the ReadThrough, whose name comes from a key prefix. Users know only the pattern.
            String message = String.valueOf(e.getMessage())
                    .replace("The cache '" + resolver.cacheName() + "' ", "The cache '" + group.pattern + "' ");
            throw new IllegalStateException(
                    group.mainSetting() + ": "
                            + sources.withFollowHint(group, message + (e.isTableMissing() ? MIGRATION_ADVICE : "")),
                    e);
        } catch (SQLException e) {
            throw new DataAccessResourceFailureException(
                    "The database of the cache '" + group.pattern + "' cannot be reached: " + e.getMessage(), e);
        }
    }

    private ReadThrough<Object, Object> createReadThrough(
            ValueSource source, KeyResolver resolver, CacheSpec<Object> spec) throws SQLException {
        try {
            return source.caches().cacheIn(resolver.defaultNamespace(), resolver.cacheName(), spec);
        } catch (DatabaseException e) {
            if (!properties.database().createTables() || !e.isTableMissing()) {
                throw e;
            }
            try {
                source.createTables();
            } catch (DataAccessResourceFailureException unreachable) {
                throw unreachable; // no refusal, so opening is tried again later
            } catch (DataAccessException refusal) {
                throw new IllegalStateException(
                        "lockstep.database.create-tables=true, but the database rejected the table creation ("
                                + String.valueOf(refusal.getMostSpecificCause().getMessage())
                                        .replaceAll("\\s+", " ")
                                + "). " + e.getMessage(),
                        refusal);
            }
            return source.caches().cacheIn(resolver.defaultNamespace(), resolver.cacheName(), spec);
        }
    }

    /**
     * Clears what processes at the level never-older may have cached before a return to the level prepare. Those entries may have missed
     * evictions, and would be read again after the next switch to never-older. Runs in the background, since Redis may be unreachable.
     */
    private static void clearLeftoverEntries(
            String name, ReadThrough<Object, Object> readThrough, KeyResolver resolver) {
        Changes changes = new Changes();
        resolver.evictionOfAllPrefixes().addTo(changes, readThrough);
        CompletableFuture.runAsync(changes::afterwards, CacheOpener::runInBackground)
                .whenComplete((done, failure) -> {
                    if (failure != null) {
                        log.error(
                                "Cannot clear old entries from the cache '{}' at startup, so they may be stale. Restart this"
                                        + " process to retry. Keep database=prepare on all instances until the cache has been cleared",
                                name,
                                failure);
                    }
                });
    }

    /** Visits the caches whose database is reachable. Call it only after all singletons are created. */
    public void forEach(Consumer<ReadThrough<?, ?>> visitor) {
        openAll().forEach(group -> visitor.accept(group.opener.get().readThrough()));
    }

    /** Opens all caches. This runs after all singletons are created, so that database migrations have finished. */
    @Override
    public void afterSingletonsInstantiated() {
        if (isOff()) {
            return;
        }
        if (beans.containsBean("org.springframework.cache.config.internalCacheAspect")) {
            throw StartupFailures.of("lockstep.cache.*.database is set for " + String.join(", ", groups.keySet())
                    + ", but @EnableCaching has mode = ASPECTJ, which Lockstep does not support. Use the default,"
                    + " AdviceMode.PROXY");
        }
        openAll();
        // If the application deletes Spring's usual cache keys by RedisTemplate, turn that into evictions.
        TemplateDeletions deletions = new TemplateDeletions(groups.values());
        if (!deletions.isEmpty()) {
            managers.setKeyCommandListener(deletions);
        }
        matchAnnotations();
    }

    /** Tells each group about the annotated methods that use it, and warns of groups that no annotation uses. */
    private void matchAnnotations() {
        Map<String, List<CacheOperation>> operations = AnnotatedNames.findDeclaredOperations(beans);
        Set<String> annotated = operations.keySet();
        patternsWithoutAnnotation = patternsWithout(annotated);
        patternsWithoutCacheable = patternsWithout(AnnotatedNames.cacheableNames(operations));
        SingletonSupplier<List<BeanMethod>> methods =
                SingletonSupplier.of(() -> BeanMethod.allOf(beans).toList());
        for (CacheGroup group : groups.values()) {
            if (group.followedMethods != null) {
                group.followedMethods.register(methods.obtain().stream());
            }
            if (!group.settings.follow().isEmpty() && CacheNames.hasWildcard(group.pattern)) {
                group.recordStartupPrefixes(annotatedNames(group.pattern));
            }
            if (patternsWithoutAnnotation.contains(group.pattern) && !group.fillsOnPut()) {
                log.warn(
                        "{} is set, but no annotation uses that cache. Check the spelling of the cache name. Ignore"
                                + " this warning if the cache is only used programmatically. Cache"
                                + " names found in annotations: {}",
                        group.propertyPrefix(),
                        annotated.isEmpty() ? "none" : annotated);
            }
        }
    }

    /** Whether {@code spring.cache.type=none} has turned caching off. It has not if the application has its own Redis cache manager. */
    private boolean isOff() {
        return StartupFailures.isCachingOff(environment) && managers.inactiveReason() != null;
    }

    private Collection<CacheGroup> activeGroups() {
        return isOff() ? List.of() : groups.values();
    }

    /** The configured patterns that match none of these cache names. */
    private Set<String> patternsWithout(Collection<String> caches) {
        CacheNames names = names();
        Set<String> unmatched = new HashSet<>(groups.keySet());
        caches.forEach(cache -> unmatched.remove(names.match(cache, /* ignoreOptions= */ true)));
        return unmatched;
    }

    /** Opens all caches, and reports their configuration errors together. Returns those whose database is reachable. */
    private List<CacheGroup> openAll() {
        List<CacheGroup> opened = new ArrayList<>();
        List<IllegalStateException> failures = new ArrayList<>();
        for (CacheGroup group : activeGroups()) {
            try {
                group.opener.get();
                opened.add(group);
            } catch (DataAccessResourceFailureException e) {
                String reason = String.valueOf(e.getMessage()).replaceFirst("\\.$", "");
                log.warn("{}. Retrying on the next call", reason);
            } catch (IllegalStateException e) {
                failures.add(e);
            }
        }
        if (!failures.isEmpty()) {
            List<String> messages =
                    failures.stream().map(e -> String.valueOf(e.getMessage())).toList();
            Throwable cause = failures.getFirst().getCause();
            throw StartupFailures.of(FailureMessages.merge(messages), cause);
        }
        return opened;
    }

    @Override
    public void close() {
        groups.values().forEach(group -> group.retrier.close());
        sources.close();
    }
}
