package dev.lockstep.spring.internal.cache;

import dev.lockstep.client.View;
import dev.lockstep.spring.LockstepConnectionFactory;
import dev.lockstep.spring.internal.cache.common.CacheDefinition;
import dev.lockstep.spring.internal.cache.common.CacheNames;
import dev.lockstep.spring.internal.cache.common.DatabaseCacheFactory;
import dev.lockstep.spring.internal.cache.ordinary.EntryWrites;
import dev.lockstep.spring.internal.cache.ordinary.LoadClaims;
import dev.lockstep.spring.internal.cache.ordinary.LockstepCache;
import dev.lockstep.spring.internal.cache.ordinary.NearValues;
import dev.lockstep.spring.internal.cache.ordinary.OutageTracker;
import dev.lockstep.spring.internal.cache.ordinary.SharedLoads;
import dev.lockstep.spring.internal.cache.ordinary.WriterParts;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.cache.Cache;
import org.springframework.data.redis.cache.RedisCacheWriter;

/**
 * The state shared by all cache managers: the cache properties, the in-process near caches, the outage tracking of each connection factory,
 * and warnings about properties that do not take full effect. Thread-safe.
 */
final class CacheFeatures implements AutoCloseable {

    static final String NEAR_PREFIX = "lockstep.near-cache";
    static final String DATABASE_PREFIX = "lockstep.cache";
    static final String ALL_MANAGERS = "lockstep.caching.all-managers";

    private static final Logger log = LoggerFactory.getLogger(CacheFeatures.class);

    private record FactoryState(OutageTracker outages, SharedLoads loads) {}

    /** The caches of one manager that match a pattern such as {@code role:*} share a near cache, so that not each tenant gets its own. */
    private record NearKey(String manager, LockstepConnectionFactory factory, String pattern) {}

    final LockstepCacheProperties properties;
    final CacheNames nearNames;
    final CacheNames databaseNames;

    private final @Nullable DatabaseCacheFactory databaseCaches;

    private final Map<LockstepConnectionFactory, FactoryState> stateByFactory = new ConcurrentHashMap<>();
    private final Map<NearKey, NearValues> nearCaches = new ConcurrentHashMap<>();
    private final Map<String, String> limitations = new ConcurrentSkipListMap<>();
    /** For each reason why caches that no property names were not extended, the first such cache. */
    private final Map<String, String> unextendedByReason = new ConcurrentSkipListMap<>();

    private final Map<String, String> caveats = new ConcurrentHashMap<>();

    CacheFeatures(LockstepCacheProperties properties, @Nullable DatabaseCacheFactory databaseCaches) {
        this.properties = properties;
        this.databaseCaches = databaseCaches;
        nearNames = new CacheNames(properties.nearCache().keySet());
        databaseNames = databaseCaches == null ? new CacheNames(List.of()) : databaseCaches.names();
    }

    /** Whether any property applies to the managers that the application creates. */
    boolean appliesToCustomManagers() {
        return properties.caching().allManagers()
                || !nearNames.patterns().isEmpty()
                || !databaseNames.patterns().isEmpty();
    }

    /**
     * Returns the collaborators for the caches of this writer, whose internals are read by reflection.
     *
     * @throws IllegalStateException if Lockstep cannot work with this writer; the message says why
     */
    LockstepCache.Context contextOf(RedisCacheWriter writer) {
        WriterParts parts = WriterParts.of(writer);
        if (!(parts.factory() instanceof LockstepConnectionFactory factory)) {
            String type = parts.factory().getClass().getSimpleName();
            throw new IllegalStateException("its " + type + " does not use Lockstep. "
                    + (type.startsWith("Redisson")
                            ? "This requires lockstep.replace-redisson-factory=true. If that is already set, see"
                                    + " 'Lockstep configuration' in the startup log"
                            : "Use a LettuceConnectionFactory that is declared as a Spring bean"));
        }
        FactoryState state = stateByFactory.computeIfAbsent(factory, this::createState);
        return new LockstepCache.Context(
                factory,
                parts.writer(),
                parts.statistics(),
                parts.clearStrategy(),
                state.outages(),
                state.loads(),
                new EntryWrites(factory),
                new CacheNames(properties.caching().clearWholeDatabase()));
    }

    private FactoryState createState(LockstepConnectionFactory factory) {
        boolean defersEvictions = properties.caching().deferEvictions();
        View<?, ?> primary = withReadTimeout(factory.lockstep().primary(), factory);
        return new FactoryState(
                new OutageTracker(factory, readTimeout(factory), defersEvictions),
                new SharedLoads(new LoadClaims(factory.lockstep(), primary, UUID.randomUUID(), System::nanoTime)));
    }

    private View<?, ?> withReadTimeout(View<?, ?> view, LockstepConnectionFactory factory) {
        Duration timeout = readTimeout(factory);
        return timeout == null ? view : view.within(timeout);
    }

    /** How long a read waits before it counts as a miss; null if outages are not tolerated, so that calls fail. */
    private @Nullable Duration readTimeout(LockstepConnectionFactory factory) {
        return properties.caching().onFailure() == LockstepCacheProperties.OnFailure.FAIL
                ? null
                : Collections.min(
                        List.of(properties.caching().timeout(), factory.client().configuredTimeout()));
    }

    Cache databaseCache(String pattern, CacheDefinition definition) {
        return Objects.requireNonNull(databaseCaches).create(pattern, definition);
    }

    boolean isDatabaseCache(Cache cache) {
        return databaseCaches != null && databaseCaches.hasCreated(cache);
    }

    NearValues nearCache(String manager, LockstepConnectionFactory factory, String pattern) {
        return nearCaches.computeIfAbsent(
                new NearKey(manager, factory, pattern),
                any -> new NearValues(
                        withReadTimeout(factory.lockstep().session(), factory),
                        Objects.requireNonNull(properties.nearCache().get(pattern))
                                .spec()));
    }

    Stream<NearValues> nearCaches(String pattern) {
        return nearCaches.entrySet().stream()
                .filter(entry -> entry.getKey().pattern().equals(pattern))
                .map(Map.Entry::getValue);
    }

    long bypassedReads() {
        return stateByFactory.values().stream()
                .mapToLong(state -> state.outages().bypassedReads())
                .sum();
    }

    /** Records that a cache does not get what a property asks for. Warns once for each property. */
    void addLimitation(String property, String cache, String reason) {
        if (property.equals(ALL_MANAGERS)) { // on by default, so the warning does not name a property
            if (unextendedByReason.putIfAbsent(reason, cache) == null) {
                log.warn("The cache '{}' fails during a Redis outage, because {}", cache, reason);
            }
        } else if (!limitations.containsKey(property)
                && limitations.putIfAbsent(property, "for the cache '" + cache + "', " + reason) == null) {
            log.warn("{} has no effect on the cache '{}': {}", property, cache, reason);
        }
    }

    /** Records that a property works, but may do less than the user expects. Warns once for each property. */
    void addCaveat(String property, String cache, String text) {
        if (caveats.putIfAbsent(property, "the cache '" + cache + "' " + text) == null) {
            log.warn("{}: the cache '{}' {}", property, cache, text);
        }
    }

    @Nullable
    String caveat(String property) {
        return caveats.get(property);
    }

    /** Says which caches fail during an outage, and why. */
    Stream<String> unextendedCaches() {
        return unextendedByReason.entrySet().stream()
                .map(entry -> "the cache '" + entry.getValue() + "' fails then, because " + entry.getKey());
    }

    /** For each property that has no effect on some cache, the reason. */
    Map<String, String> limitations() {
        return limitations;
    }

    @Override
    public void close() {
        stateByFactory.values().forEach(state -> state.outages().close());
        nearCaches.values().forEach(NearValues::close);
    }
}
