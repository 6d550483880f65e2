package dev.lockstep.spring.database;

import dev.lockstep.spring.database.LockstepDatabaseProperties.FillOnPut;
import dev.lockstep.spring.database.LockstepDatabaseProperties.Named;
import dev.lockstep.spring.internal.CacheDefinition;
import dev.lockstep.spring.internal.CacheNames;
import dev.lockstep.spring.internal.ExtendedManagers;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.springframework.util.function.SingletonSupplier;

/**
 * The settings and shared state of the Spring caches that one name or pattern under {@code lockstep.cache} covers. They are namespaces of a
 * single {@code ReadThrough}, which keeps them consistent with a database.
 */
final class CacheGroup {

    final String pattern;
    final Named settings;
    final CacheOpener opener;

    /** Null unless the caches follow the database's log by key columns. */
    final @Nullable FollowedMethods followedMethods;

    private final ExtendedManagers managers;
    private final Set<String> loggedTopics = ConcurrentHashMap.newKeySet();
    private final SingletonSupplier<KeyResolver> rootResolver = SingletonSupplier.of(this::createRootResolver);

    CacheGroup(
            String pattern,
            Named settings,
            ExtendedManagers managers,
            @Nullable FollowedMethods followedMethods,
            Function<CacheGroup, CacheOpener.OpenCache> open) {
        this.pattern = pattern;
        this.settings = settings;
        this.managers = managers;
        this.followedMethods = followedMethods;
        opener = new CacheOpener(Objects.requireNonNull(settings.database()), () -> open.apply(this));
    }

    /**
     * The group's representative cache name. It is derived from the pattern, since all processes must agree on it whichever cache they use
     * first.
     */
    String rootName() {
        String stem = CacheNames.stem(pattern);
        return stem.isEmpty() ? "~any" : stem;
    }

    String propertyPrefix() {
        return CacheNames.property("lockstep.cache", pattern);
    }

    /** The consistency level as it is written in properties, such as {@code never-older}. */
    String levelName() {
        return opener.level().name().toLowerCase(Locale.ROOT).replace('_', '-');
    }

    String levelSetting() {
        return propertyPrefix() + ".database=" + levelName();
    }

    /** The property assignment that enabled this group, for messages. */
    String mainSetting() {
        return settings.follow().isEmpty()
                ? levelSetting()
                : propertyPrefix() + ".follow=" + String.join(",", settings.follow());
    }

    /** Whether an explicit {@code Cache.put} after a miss may store its value, instead of evicting the key. */
    boolean fillsOnPut() {
        return settings.fillOnPut() != FillOnPut.OFF;
    }

    /** Whether such a put may store its value even if no database query was observed. */
    boolean fillsOnPutAfterAnyLoad() {
        return settings.fillOnPut() == FillOnPut.ANY_LOAD;
    }

    /** The key mapping of the cache named {@link #rootName}, with which the shared {@code ReadThrough} is opened. */
    KeyResolver rootResolver() {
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

    KeyResolver resolverFor(CacheDefinition definition) {
        // A manager with another Redis client labels its values with its name, to keep equal keys apart.
        return new KeyResolver(
                this,
                definition,
                definition.client() == managers.defaultClient() ? "" : definition.managerName(),
                rootResolver());
    }

    /** True once per topic, for all caches of the group together. */
    boolean shouldLog(String topic) {
        return !loggedTopics.contains(topic) && loggedTopics.add(topic);
    }
}
