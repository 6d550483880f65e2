package dev.lockstep.spring.internal.database.group;

import dev.lockstep.readthrough.ReadThrough;
import dev.lockstep.spring.internal.cache.common.BeanMethod;
import dev.lockstep.spring.internal.cache.common.CacheDefinition;
import dev.lockstep.spring.internal.cache.common.CacheNames;
import dev.lockstep.spring.internal.cache.common.ExtendedManagers;
import dev.lockstep.spring.internal.database.LockstepDatabaseProperties.FillOnPut;
import dev.lockstep.spring.internal.database.LockstepDatabaseProperties.Level;
import dev.lockstep.spring.internal.database.LockstepDatabaseProperties.Named;
import dev.lockstep.spring.internal.database.follow.FollowedMethods;
import java.lang.reflect.Method;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.springframework.util.function.SingletonSupplier;

/** The settings and shared state of a group, whose caches are namespaces of a single {@code ReadThrough}. */
public final class CacheGroup {

    public final String pattern;
    public final Named settings;
    public final Level level;
    public final CacheOpener opener;
    public final EvictionRetrier retrier;

    public final UnstoredLoads unstoredLoads;

    /** Null unless the caches follow the database's log by key columns. */
    public final @Nullable FollowedMethods followedMethods;

    private final ExtendedManagers managers;
    private final Map<Method, String> namesByMethod = new ConcurrentHashMap<>();
    private final Set<String> loggedTopics = ConcurrentHashMap.newKeySet();
    private final SingletonSupplier<KeyResolver> rootResolver = SingletonSupplier.of(this::createRootResolver);
    private volatile Set<String> startupPrefixes = Set.of();

    public CacheGroup(
            String pattern,
            Named settings,
            ExtendedManagers managers,
            @Nullable FollowedMethods followedMethods,
            Function<CacheGroup, CacheOpener.OpenCache> open) {
        this.pattern = pattern;
        this.settings = settings;
        this.managers = managers;
        this.followedMethods = followedMethods;
        level = Objects.requireNonNull(settings.database());
        opener = new CacheOpener(() -> open.apply(this));
        retrier = new EvictionRetrier(this, managers::evictionTimeout);
        unstoredLoads = new UnstoredLoads(propertyPrefix());
    }

    /**
     * The group's representative cache name. It is derived from the pattern, since all processes must agree on it whichever cache they use
     * first.
     */
    public String rootName() {
        String stem = CacheNames.stem(pattern);
        return stem.isEmpty() ? "~any" : stem;
    }

    public String propertyPrefix() {
        return CacheNames.property("lockstep.cache", pattern);
    }

    public boolean isNeverOlder() {
        return level == Level.NEVER_OLDER;
    }

    public boolean isSoonEqual() {
        return level == Level.SOON_EQUAL;
    }

    /** The underlying cache in Redis, which is opened if necessary. */
    public ReadThrough<Object, Object> readThrough() {
        return opener.get().readThrough();
    }

    /** The database that values are loaded from, which is opened if necessary. */
    public ValueSource source() {
        return opener.get().source();
    }

    /** The consistency level as it is written in properties, such as {@code never-older}. */
    public String levelName() {
        return level.name().toLowerCase(Locale.ROOT).replace('_', '-');
    }

    public String levelSetting() {
        return propertyPrefix() + ".database=" + levelName();
    }

    /** The property assignment that enabled this group, for messages. */
    public String mainSetting() {
        return settings.follow().isEmpty()
                ? levelSetting()
                : propertyPrefix() + ".follow=" + String.join(",", settings.follow());
    }

    /** Null unless it is set and has an effect: at the other levels, a hit never needs the database. */
    public @Nullable Duration staleIfError() {
        Duration limit = settings.staleIfError();
        return isNeverOlder() && limit != null && !limit.isZero() ? limit : null;
    }

    /** Whether an explicit {@code Cache.put} after a miss may store its value, instead of evicting the key. */
    public boolean fillsOnPut() {
        return settings.fillOnPut() != FillOnPut.OFF;
    }

    /** Whether such a put may store its value even if no database query was observed. */
    public boolean fillsOnPutAfterAnyLoad() {
        return settings.fillOnPut() == FillOnPut.ANY_LOAD;
    }

    /** The key mapping of the cache named {@link #rootName}, with which the shared {@code ReadThrough} is opened. */
    public KeyResolver rootResolver() {
        return rootResolver.obtain();
    }

    private KeyResolver createRootResolver() {
        String inactiveReason = managers.inactiveReason();
        if (inactiveReason != null) {
            throw new IllegalStateException(mainSetting() + " cannot take effect: " + inactiveReason);
        }
        // The root uses the default Redis client (empty server label), and has no root resolver of its own.
        return new KeyResolver(this, managers.define(rootName()), "", null);
    }

    public KeyResolver resolverFor(CacheDefinition definition) {
        // A manager with another Redis client labels its values with its name, to keep equal keys apart.
        return new KeyResolver(
                this,
                definition,
                definition.client() == managers.defaultClient() ? "" : definition.managerName(),
                rootResolver());
    }

    /**
     * Computes the prefixes that these caches would have at the start if each were configured by its exact name. Pass only names that
     * annotations state: one that is computed in a call may hold a tenant.
     */
    public void recordStartupPrefixes(List<String> names) {
        startupPrefixes = names.stream()
                .map(name -> resolverFor(managers.define(name)).prefixWithoutTenant())
                .collect(Collectors.toUnmodifiableSet());
    }

    /** Whether this is the prefix that one of the group's caches has without a tenant. */
    public boolean isStartupPrefix(String prefix) {
        return startupPrefixes.contains(prefix);
    }

    /** The name of a cached method in plans and messages. */
    String nameOf(BeanMethod caller) {
        return namesByMethod.computeIfAbsent(caller.method(), any -> FollowedMethods.nameOf(caller.implementation()));
    }

    /** True once per topic, for all caches of the group together. */
    public boolean shouldLog(String topic) {
        return !loggedTopics.contains(topic) && loggedTopics.add(topic);
    }
}
