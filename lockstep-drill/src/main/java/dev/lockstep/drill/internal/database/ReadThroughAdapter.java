package dev.lockstep.drill.internal.database;

import dev.lockstep.client.Lockstep;
import dev.lockstep.readthrough.Agreement;
import dev.lockstep.readthrough.CacheSpec;
import dev.lockstep.readthrough.CachedDatabase;
import dev.lockstep.readthrough.Changes;
import dev.lockstep.readthrough.ReadThrough;
import dev.lockstep.readthrough.ValueCodec;
import io.lettuce.core.RedisException;
import io.lettuce.core.api.sync.RedisCommands;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Lets a database drill use Lockstep's read-through caches, as an application would. The test rows are split among three caches, one for
 * each {@code CacheKind}: plain, with a near cache, and with refresh-ahead. The {@code Agreement} is their consistency level.
 */
class ReadThroughAdapter implements CacheAdapter {
    private static final long RETRY_DELAY_MILLIS = 20;

    private final Lockstep redis;
    final CachedDatabase database;
    final Map<CacheKind, ReadThrough<Integer, String>> caches = new EnumMap<>(CacheKind.class);

    ReadThroughAdapter(ProcessSetup setup, Agreement agreement) throws SQLException {
        this(setup, kind -> spec(agreement, kind));
    }

    ReadThroughAdapter(ProcessSetup setup, Function<CacheKind, CacheSpec<String>> specs) throws SQLException {
        redis = Lockstep.builder(setup.redisUri())
                .clientResources(setup.resources())
                .connect();
        database = CachedDatabase.of(redis, setup.pool());
        // Set the URL for reading the replication log. It needs no separate user or password.
        database.followAs(setup.logUrl(), null, null);
        for (CacheKind kind : CacheKind.values()) {
            caches.put(kind, database.cache(kind.cacheName(setup.keyPrefix()), setup.loader(), specs.apply(kind)));
        }
    }

    static CacheSpec<String> spec(Agreement agreement, CacheKind kind) {
        CacheSpec<String> plain = CacheSpec.of(ValueCodec.text()).agreement(agreement);
        return switch (kind) {
            case PLAIN -> plain;
            case NEAR -> plain.near(CacheKind.NEAR_ENTRIES, CacheKind.NEAR_CACHE_LEASE);
            case REFRESHED -> plain.expiry(CacheKind.EXPIRY).refreshAhead(CacheKind.REFRESH_AHEAD);
        };
    }

    Stream<ReadThrough<Integer, String>> allCaches() {
        return caches.values().stream();
    }

    ReadThrough<Integer, String> cacheOf(int row) {
        return Objects.requireNonNull(caches.get(CacheKind.of(row)));
    }

    @Override
    public @Nullable String get(int row) {
        return cacheOf(row).get(row);
    }

    @Override
    public Map<Integer, String> getAll(List<Integer> rows) {
        Map<Integer, String> values = new LinkedHashMap<>();
        rows.stream()
                .collect(Collectors.groupingBy(this::cacheOf, LinkedHashMap::new, Collectors.toList()))
                .forEach((cache, its) -> values.putAll(cache.getAll(its)));
        return values;
    }

    @Override
    public void beforeCommit(Connection transaction, ChangedRows changed) throws Exception {
        changes(changed).beforeCommit(transaction);
    }

    /** Retries until Redis accepts the invalidation, as an application would. */
    @Override
    public void afterCommit(ChangedRows changed) throws Exception {
        while (true) {
            try {
                changes(changed).afterCommit();
                return;
            } catch (RedisException _) {
                TimeUnit.MILLISECONDS.sleep(RETRY_DELAY_MILLIS);
            }
        }
    }

    /** Collects the cache keys that a transaction invalidates. */
    private Changes changes(ChangedRows changed) {
        Changes changes = new Changes();
        caches.forEach((kind, cache) -> {
            if (changed.clearAll()) {
                changes.addAll(cache);
            } else {
                changes.add(cache, kind.filterRows(changed.rows()));
            }
        });
        return changes;
    }

    @Override
    public Counts counts() {
        return allCaches()
                .map(ReadThrough::stats)
                .map(stats -> new Counts(stats.hits(), stats.nearHits(), stats.refreshes()))
                .reduce(Counts.NONE, Counts::plus);
    }

    @Override
    public long replicaLoadCount() {
        return allCaches().mapToLong(ReadThrough::replicaAnswers).sum();
    }

    @Override
    public RedisCommands<String, String> redis() {
        return redis.primary().sync();
    }
}
