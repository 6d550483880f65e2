package dev.lockstep.drill.internal.database;

import static dev.lockstep.drill.internal.database.Reflection.call;

import dev.lockstep.client.Lockstep;
import dev.lockstep.readthrough.Agreement;
import dev.lockstep.readthrough.CacheSpec;
import dev.lockstep.readthrough.CachedDatabase;
import dev.lockstep.readthrough.Changes;
import dev.lockstep.readthrough.Loader;
import dev.lockstep.readthrough.ValueCodec;
import io.lettuce.core.api.sync.RedisCommands;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Runs Lockstep's database caches from an older release in a fault-injection test, to simulate a process that a rolling upgrade has not
 * replaced yet. It makes the same calls as {@code ReadThroughAdapter}, but by reflection.
 *
 * <p>{@code release} is the class loader of the older jar, and {@code classFor} returns its version of a class. {@code call(target, name,
 * arguments)} invokes a method, which is static if the target is a class.
 */
final class OlderReleaseAdapter implements CacheAdapter {
    private final OlderRelease release;
    private final Object redis;
    private final Map<CacheKind, Object> caches = new EnumMap<>(CacheKind.class);

    OlderReleaseAdapter(OlderRelease release, ProcessSetup setup, Agreement agreement) throws Exception {
        this.release = release;
        Object builder = call(release.classFor(Lockstep.class), "builder", setup.redisUri());
        redis = call(call(builder, "clientResources", setup.resources()), "connect");
        // Give the cache an unpooled source for its internal connections. Otherwise the writers of the older build
        // 41eb44d stall after a database fault.
        Object database = call(release.classFor(CachedDatabase.class), "of", redis, setup.pool(), setup.unpooled());
        Object loader = Proxy.newProxyInstance(
                release,
                new Class<?>[] {release.classFor(Loader.class)},
                (proxy, method, arguments) -> call(setup.loader(), method.getName(), arguments));
        for (CacheKind kind : CacheKind.values()) {
            caches.put(kind, call(database, "cache", kind.cacheName(setup.keyPrefix()), loader, spec(agreement, kind)));
        }
    }

    /** Builds the older release's {@code CacheSpec}. The agreement is the cache's consistency level. */
    private Object spec(Agreement agreement, CacheKind kind) throws Exception {
        Object textSpec =
                call(release.classFor(CacheSpec.class), "of", call(release.classFor(ValueCodec.class), "text"));
        Object plain =
                call(textSpec, "agreement", call(release.classFor(Agreement.class), "valueOf", agreement.name()));
        return switch (kind) {
            case PLAIN -> plain;
            case NEAR -> call(plain, "near", CacheKind.NEAR_ENTRIES, CacheKind.NEAR_CACHE_LEASE);
            case REFRESHED -> call(call(plain, "expiry", CacheKind.EXPIRY), "refreshAhead", CacheKind.REFRESH_AHEAD);
        };
    }

    private Object cacheOf(int row) {
        return Objects.requireNonNull(caches.get(CacheKind.of(row)));
    }

    @Override
    public @Nullable String get(int row) throws Exception {
        return (String) call(cacheOf(row), "get", row);
    }

    @Override
    @SuppressWarnings("unchecked")
    public Map<Integer, String> getAll(List<Integer> rows) throws Exception {
        return (Map<Integer, String>) call(cacheOf(rows.get(0)), "getAll", rows);
    }

    @Override
    public void beforeCommit(Connection transaction, ChangedRows changed) throws Exception {
        call(changes(changed), "beforeCommit", transaction);
    }

    @Override
    public void afterCommit(ChangedRows changed) throws Exception {
        ReadThroughAdapter.retryUntilAccepted(() -> call(changes(changed), "afterCommit"));
    }

    /** Builds the older release's {@code Changes}: the keys that a transaction invalidates. {@code addAll} invalidates a whole cache. */
    private Object changes(ChangedRows changed) throws Exception {
        Object changes = release.classFor(Changes.class).getConstructor().newInstance();
        for (Map.Entry<CacheKind, Object> cache : caches.entrySet()) {
            if (changed.clearAll()) {
                call(changes, "addAll", cache.getValue());
            } else {
                call(changes, "add", cache.getValue(), cache.getKey().filterRows(changed.rows()));
            }
        }
        return changes;
    }

    @Override
    public Counts counts() throws Exception {
        Counts sum = Counts.NONE;
        for (Object cache : caches.values()) {
            Object stats = call(cache, "stats");
            sum = sum.plus(new Counts(
                    (Long) call(stats, "hits"), (Long) call(stats, "nearHits"), (Long) call(stats, "refreshes")));
        }
        return sum;
    }

    @Override
    @SuppressWarnings("unchecked")
    public RedisCommands<String, String> redis() throws Exception {
        return (RedisCommands<String, String>) call(call(redis, "primary"), "sync");
    }
}
