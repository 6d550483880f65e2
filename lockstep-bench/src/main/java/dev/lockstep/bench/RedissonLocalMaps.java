package dev.lockstep.bench;

import dev.lockstep.bench.NearCacheHits.NamedCache;
import dev.lockstep.local.LocalServer;
import java.time.Duration;
import java.util.List;
import org.redisson.Redisson;
import org.redisson.api.RLocalCachedMap;
import org.redisson.api.RedissonClient;
import org.redisson.api.options.LocalCachedMapOptions;
import org.redisson.client.codec.StringCodec;
import org.redisson.config.Config;

/** Redisson on one server, with two maps that it caches in this process. */
final class RedissonLocalMaps implements AutoCloseable {

    private final RedissonClient client;
    private final RLocalCachedMap<String, String> byObject;
    private final RLocalCachedMap<String, String> inCaffeine;

    RedissonLocalMaps(LocalServer server, int entries) {
        Config config = new Config();
        config.useSingleServer()
                .setAddress("redis://" + server.host() + ":" + server.port())
                .setConnectionMinimumIdleSize(1)
                .setConnectionPoolSize(4);
        client = Redisson.create(config.setCodec(StringCodec.INSTANCE));
        byObject = client.getLocalCachedMap(options("by-object", entries).useObjectAsCacheKey(true));
        inCaffeine = client.getLocalCachedMap(
                options("in-caffeine", entries).cacheProvider(LocalCachedMapOptions.CacheProvider.CAFFEINE));
    }

    private static LocalCachedMapOptions<String, String> options(String name, int entries) {
        return LocalCachedMapOptions.<String, String>name(name)
                .cacheSize(entries)
                .evictionPolicy(LocalCachedMapOptions.EvictionPolicy.LRU)
                .timeToLive(Duration.ofMinutes(10));
    }

    /** Puts these keys into both maps, locally and on the server. */
    void fill(String[] keys) {
        for (String key : keys) {
            byObject.fastPut(key, "value of " + key);
            inCaffeine.fastPut(key, "value of " + key);
        }
    }

    List<NamedCache> caches() {
        return List.of(
                new NamedCache("Redisson RLocalCachedMap, LRU and TTL, object as cache key", byObject::get),
                new NamedCache("Redisson RLocalCachedMap, Caffeine provider, size limit and TTL", inCaffeine::get));
    }

    @Override
    public void close() {
        client.shutdown();
    }
}
