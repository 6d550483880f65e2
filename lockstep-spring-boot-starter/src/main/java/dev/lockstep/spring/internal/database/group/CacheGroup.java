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

/** The settings and state of the caches that one configured name or pattern covers. They are namespaces of one {@code ReadThrough}. */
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

    /** The cache name that stands for the group: {@code role} for {@code role:*}. All processes agree on it, whichever caches they use. */
    public String rootName() {
        String literalPart = CacheNames.stem(pattern);
        return literalPart.isEmpty() ? "~any" : literalPart;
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
        return new KeyResolver(this, managers.define(rootName()), /* serverVariant= */ "", /* rootResolver= */ null);
    }

    public KeyResolver resolverFor(CacheDefinition definition) {
        // A manager with another Redis client labels its values with its name, to keep equal keys apart.
        String serverVariant = definition.client() == managers.defaultClient() ? "" : definition.managerName();
        return new KeyResolver(this, definition, serverVariant, rootResolver());
    }

    /**
     * Records the key prefixes that these caches have without a tenant. A followed cache trusts values under them to come from the default
     * schema. Pass only names that annotations state, since a name that is computed in a call may contain a tenant.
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

    /** Marks a topic as logged for the whole group. Returns true only the first time, when the caller should log it. */
    public boolean tryMarkLogged(String topic) {
        return !loggedTopics.contains(topic) && loggedTopics.add(topic);
    }
}
