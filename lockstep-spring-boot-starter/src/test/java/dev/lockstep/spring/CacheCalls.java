package dev.lockstep.spring;

import static org.awaitility.Awaitility.await;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.function.ThrowingConsumer;
import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;
import org.springframework.data.redis.cache.RedisCacheConfiguration;
import org.springframework.data.redis.cache.RedisCacheManager;
import org.springframework.data.redis.cache.RedisCacheWriter;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.data.redis.serializer.RedisSerializationContext.SerializationPair;
import org.springframework.data.redis.serializer.RedisSerializer;

/** The caches of Spring Boot, and those of an application's own manager. */
final class CacheCalls {

    private CacheCalls() {}

    static void addTo(Map<String, ThrowingConsumer<Calls>> all) {
        for (String name : List.of("far", "near")) {
            all.put(
                    "cache " + name,
                    calls -> use(
                            calls,
                            calls.application.getBean(CacheManager.class).getCache(name),
                            calls.application.getBean(StringRedisTemplate.class)));
        }
        all.put("cache that locks, with JSON", calls -> {
            var json = RedisCacheConfiguration.defaultCacheConfig()
                    .serializeValuesWith(SerializationPair.fromSerializer(RedisSerializer.json()));
            var manager = new RedisCacheManager(RedisCacheWriter.lockingRedisCacheWriter(calls.factory), json);
            use(calls, manager.getCache("own"), calls.template);
        });
    }

    private static void use(Calls calls, Cache cache, StringRedisTemplate redis) {
        String entry = cache.getName() + "::a";
        List<Object> values = new ArrayList<>(ValueCalls.usual());
        values.add(null);
        for (Object value : values) {
            calls.see(() -> cache.get("a"));
            cache.put("a", value);
            written(() -> redis.hasKey(entry));
            calls.see(() -> redis.opsForValue().get(entry));
            calls.see(() -> redis.getExpire(entry) > 0);
            calls.see(() -> cache.get("a").get());
            calls.see(() -> cache.get("a", Integer.class));
            calls.see(() -> cache.get("a", () -> "not loaded"));
            calls.see(() -> cache.putIfAbsent("a", "not put").get());
            calls.see(() -> ((Cache.ValueWrapper) cache.retrieve("a").join()).get());
            cache.evict("a");
            written(() -> !redis.hasKey(entry));
        }
        calls.see(() -> cache.get("b", () -> {
            throw new IllegalStateException("cannot be loaded");
        }));
        calls.see(() -> cache.get("b", () -> "loaded"));
        calls.see(() -> cache.retrieve("c", () -> CompletableFuture.completedFuture("loaded later"))
                .join());
        calls.see(() -> cache.putIfAbsent("d", "put"));
        // This and invalidate may return false for "not known", so only their effects are compared.
        calls.run(() -> cache.evictIfPresent("d"));
        calls.see(() -> cache.get("d"));
        redis.opsForValue().set(cache.getName() + "::broken", "{");
        calls.see(() -> cache.get("broken"));
        calls.run(cache::invalidate);
        written(() -> redis.keys(cache.getName() + "*").isEmpty());
        calls.see(() -> cache.get("b"));
    }

    /** Spring Boot 4 alone writes to caches in the background. */
    private static void written(Callable<Boolean> done) {
        await().atMost(Calls.LIMIT).pollInterval(Duration.ofMillis(2)).until(done);
    }
}
