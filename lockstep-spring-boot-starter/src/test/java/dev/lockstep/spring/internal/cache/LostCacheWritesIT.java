package dev.lockstep.spring.internal.cache;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.client.Durability;
import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import io.lettuce.core.api.sync.RedisCommands;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;
import org.springframework.data.redis.cache.RedisCache;
import org.springframework.data.redis.core.StringRedisTemplate;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/** A failover that loses a change of a cache brings back no old entry, and costs no other key. */
@Tag("long")
class LostCacheWritesIT {

    private static final Duration BOUND = Duration.ofSeconds(60);

    /** Enough to reach every shard. */
    private static final List<Integer> KEYS = IntStream.range(0, 20).boxed().toList();

    private static Map<String, Consumer<Cache>> changes() {
        Map<String, Consumer<Cache>> changes = new LinkedHashMap<>();
        changes.put("evict", cache -> KEYS.forEach(cache::evict));
        changes.put("evictIfPresent", cache -> KEYS.forEach(cache::evictIfPresent));
        changes.put("put", cache -> KEYS.forEach(key -> cache.put(key, "new")));
        changes.put("clear", Cache::clear);
        changes.put("invalidate", Cache::invalidate);
        changes.put("clearPattern", cache -> ((RedisCache) cache).clear("*"));
        for (String name : List.of("evict", "put", "clear")) {
            changes.put(
                    name + "OnEventLoop",
                    cache -> Mono.fromRunnable(() -> changes.get(name).accept(cache))
                            .subscribeOn(Schedulers.parallel())
                            .block());
        }
        return changes;
    }

    private static List<String> oldEntries(RedisCommands<String, String> redis) {
        return redis.keys("*").stream()
                .filter(key -> String.valueOf(redis.get(key)).endsWith("old"))
                .toList();
    }

    @ParameterizedTest(name = "cluster: {0}, {1}")
    @CsvSource({"false, lockstep.enabled=true", "true, lockstep.lost-writes=ignore"})
    void aLostChangeBecomesAnEviction(boolean isCluster, String property) {
        try (LocalDeployment servers = (isCluster ? LocalRedis.cluster() : LocalRedis.sentinel())
                .replicas(1)
                .links(true)
                .start()) {
            CachesIT.shop(servers, property)
                    .withUserConfiguration(Writers.class)
                    .run(application -> {
                        Lockstep lockstep = application.getBean(Lockstep.class);
                        var redis = lockstep.primary().within(BOUND).sync();
                        var template = application.getBean(StringRedisTemplate.class);
                        Map<Cache, Consumer<Cache>> changes = new LinkedHashMap<>();
                        application
                                .getBeansOfType(CacheManager.class)
                                .forEach((writer, manager) -> changes()
                                        .forEach((name, change) ->
                                                changes.put(manager.getCache(writer + "-" + name), change)));
                        redis.ping();
                        changes.keySet().forEach(cache -> KEYS.forEach(key -> cache.put(key, "old")));
                        var durable = lockstep.primary().within(BOUND).writing(Durability.allReplicas());
                        KEYS.forEach(key -> durable.sync().set("visits:" + key, "41"));
                        List<String> otherKeys = new ArrayList<>(redis.keys("visits:*"));
                        otherKeys.addAll(redis.keys("puts:*"));

                        LocalServer primary = servers.primaries().get(0);
                        LocalServer replica = servers.replicas(primary).get(0);
                        servers.link(primary, replica).cut();
                        changes.forEach((cache, change) -> change.accept(cache));
                        KEYS.forEach(key -> template.opsForValue().increment("visits:" + key));
                        await().atMost(BOUND).until(() -> oldEntries(redis).isEmpty());
                        primary.kill();
                        await().atMost(BOUND)
                                .ignoreExceptions() // Sentinel disconnects the clients of the replica that it promotes
                                .until(() ->
                                        String.valueOf(replica.command("ROLE")).startsWith("[master"));

                        assertThat(oldEntries(redis)).isEmpty();
                        assertThat(redis.keys("*")).containsAll(otherKeys);
                    });
        }
    }
}
