package dev.lockstep.spring.internal.cache;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.spring.LockstepConnectionFactory;
import dev.lockstep.spring.Tenant;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;
import org.springframework.dao.QueryTimeoutException;
import org.springframework.data.redis.cache.BatchStrategy;
import org.springframework.data.redis.cache.RedisCacheConfiguration;
import org.springframework.data.redis.cache.RedisCacheManager;
import org.springframework.data.redis.cache.RedisCacheWriter;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/** A clear that runs after its caller has returned deletes the old entries, and none that this process has put since. */
class BackgroundClearsIT {

    private static final Duration BOUND = Duration.ofSeconds(30);

    private final AtomicBoolean timesOut = new AtomicBoolean();
    private final CompletableFuture<Void> mayRun = new CompletableFuture<>();

    private final BatchStrategy delayed = (connection, name, pattern) -> {
        if (timesOut.getAndSet(false)) {
            throw new QueryTimeoutException("on purpose");
        }
        mayRun.join();
        byte[][] keys = connection.keyCommands().keys(pattern).toArray(byte[][]::new);
        return keys.length == 0 ? 0 : connection.keyCommands().del(keys);
    };

    private static void onEventLoop(Runnable action) {
        Mono.fromRunnable(action).subscribeOn(Schedulers.parallel()).block();
    }

    /** Runs a test while clears are held up, and returns the keys that are left after them. */
    private List<String> keysAfter(BiConsumer<Cache, LocalServer> test) {
        try (LocalDeployment servers = LocalRedis.standalone().start()) {
            CachesIT.shop(servers).run(application -> {
                application.getBean(Lockstep.class).primary().sync().ping();
                RedisCacheManager manager = RedisCacheManager.builder(RedisCacheWriter.nonLockingRedisCacheWriter(
                                application.getBean(RedisConnectionFactory.class), delayed))
                        .cacheDefaults(RedisCacheConfiguration.defaultCacheConfig()
                                .computePrefixWith(name -> Tenant.current() + ":"))
                        .build();
                CacheManager caches = (CacheManager) application
                        .getBean(CacheManagerPostProcessor.class)
                        .postProcessBeforeInitialization(manager, "cacheManager");
                try {
                    test.accept(caches.getCache("prices"), servers.primary());
                } finally {
                    mayRun.complete(null);
                }
                application.getBean(LockstepConnectionFactory.class).stop(); // waits for the clears
            });
            return ((List<?>) servers.primary().command("KEYS", "*"))
                    .stream()
                            .map(String::valueOf)
                            .filter(key -> !key.endsWith("~load"))
                            .toList();
        }
    }

    @ParameterizedTest(name = "after a timeout: {0}")
    @ValueSource(booleans = {false, true})
    void everyKindOfLaterPutStays(boolean afterTimeout) {
        List<String> keys = keysAfter((cache, server) -> {
            List.of("old", "put", "filled", "synchronized", "absent").forEach(key -> cache.put(key, "old"));
            timesOut.set(afterTimeout);
            if (afterTimeout) {
                cache.clear();
            } else {
                onEventLoop(cache::clear);
            }

            cache.put("put", "new");
            assertThat(cache.get("filled")).isNull();
            cache.put("filled", "new");
            assertThat(cache.get("synchronized", () -> "new")).isEqualTo("new");
            assertThat(cache.putIfAbsent("absent", "new")).isNull();
            assertThat(cache.putIfAbsent("absent", "newer").get()).isEqualTo("new");
            onEventLoop(() -> cache.put("async", "new"));

            await().atMost(BOUND).until(() -> cache.get("async") != null);
            assertThat(cache.get("put", String.class)).isEqualTo("new");
            assertThat(cache.get("old")).isNull();
        });

        assertThat(keys).containsOnly(":put", ":filled", ":synchronized", ":absent", ":async");
    }

    @Test
    void aSecondClearDeletesThePutsBeforeItButOnlyThoseOfItsTenant() {
        List<String> keys = keysAfter((cache, server) -> {
            for (String tenant : List.of("a", "b")) {
                onEventLoop(() -> Tenant.run(tenant, cache::clear));
                Tenant.run(tenant, () -> cache.put("between", "new"));
            }
            onEventLoop(() -> Tenant.run("a", cache::clear));
            Tenant.run("a", () -> cache.put("after", "new"));

            assertThat(Tenant.call("a", () -> cache.get("between"))).isNull();
        });

        assertThat(keys).containsOnly("a:after", "b:between");
    }

    @Tag("long")
    @ParameterizedTest(name = "cluster: {0}")
    @ValueSource(booleans = {false, true})
    void putsThatRaceWithTheDeletionsStay(boolean isCluster) {
        try (LocalDeployment servers =
                (isCluster ? LocalRedis.cluster().replicas(0) : LocalRedis.standalone()).start()) {
            CachesIT.shop(servers, "lockstep.caching.timeout=30s").run(application -> {
                var redis = application.getBean(Lockstep.class).primary().sync();
                var factory = application.getBean(LockstepConnectionFactory.class);
                Cache cache = application.getBean(CacheManager.class).getCache("prices");
                redis.ping();
                for (int round = 0; round < 20; round++) {
                    IntStream.range(0, 300).forEach(key -> cache.put(key, "old"));
                    onEventLoop(cache::clear);
                    IntStream.range(0, 200).forEach(key -> cache.put(key, "new"));
                    factory.stop(); // waits for the clear
                    factory.start();

                    assertThat(redis.dbsize()).isEqualTo(200);
                }
            });
        }
    }
}
