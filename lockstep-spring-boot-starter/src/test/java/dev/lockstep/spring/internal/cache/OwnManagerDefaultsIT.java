package dev.lockstep.spring.internal.cache;

import static java.util.concurrent.CompletableFuture.completedFuture;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.spring.LockstepConnectionFactory;
import dev.lockstep.spring.internal.cache.ordinary.LockstepCache;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Lazy;
import org.springframework.data.redis.cache.RedisCache;
import org.springframework.data.redis.cache.RedisCacheConfiguration;
import org.springframework.data.redis.cache.RedisCacheManager;
import org.springframework.data.redis.cache.RedisCacheWriter;
import org.springframework.data.redis.connection.RedisConnectionFactory;

/** What the application's own cache managers get without any property. */
class OwnManagerDefaultsIT {

    private static final Duration BOUND = Duration.ofSeconds(30);

    private final LocalDeployment redis = LocalRedis.standalone().start();
    private final LocalServer server = redis.primary();

    @AfterEach
    void stop() {
        redis.close();
    }

    @Tag("long")
    @ParameterizedTest
    @ValueSource(strings = {"standard", "locking", "counting", "prefixing"})
    void anOutageFailsNoCallAndLeavesNoOldEntry(String writer) {
        CachesIT.shop(redis, "lockstep.timeout=1h")
                .withUserConfiguration(Writers.class)
                .run(application -> {
                    Cache cache =
                            application.getBean(writer, CacheManager.class).getCache("prices");
                    application.getBean(Lockstep.class).primary().sync().ping();
                    List.of("evicted", "put", "kept").forEach(key -> cache.put(key, "old"));
                    server.pause();
                    try {
                        assertThat(inThread(() -> {
                                    assertThat(cache.retrieve("kept").join()).isNull();
                                    cache.evict("evicted");
                                    cache.put("put", "new");
                                    assertThat(cache.get("kept")).isNull();
                                    assertThat(cache.get("one", () -> "new")).isEqualTo("new");
                                    assertThat(cache.retrieve("two", () -> completedFuture("new"))
                                                    .join())
                                            .isEqualTo("new");
                                }))
                                .succeedsWithin(BOUND);
                    } finally {
                        server.resume();
                    }

                    await().atMost(BOUND).until(() -> cache.get("kept") != null);
                    assertThat(cache.get("evicted")).isNull();
                    assertThat(cache.get("put")).isNull();
                });
    }

    @Tag("long")
    @Test
    void aShutdownWaitsForDeferredEvictions() {
        CachesIT.shop(redis, "lockstep.timeout=1h").run(application -> {
            Cache cache = application.getBean(CacheManager.class).getCache("prices");
            application.getBean(Lockstep.class).primary().sync().ping();
            List.of("apple", "pear").forEach(key -> cache.put(key, "old"));
            server.pause();
            CompletableFuture<Void> stopped;
            try {
                assertThat(inThread(() -> List.of("apple", "pear").forEach(cache::evict)))
                        .succeedsWithin(BOUND);
                stopped = inThread(application.getBean(LockstepConnectionFactory.class)::stop);
                await().during(Duration.ofMillis(300)).until(() -> !stopped.isDone());
            } finally {
                server.resume();
            }

            assertThat(stopped).succeedsWithin(BOUND);
            assertThat(server.command("DBSIZE")).isEqualTo(0L);
        });
    }

    private static CompletableFuture<Void> inThread(Runnable call) {
        return CompletableFuture.runAsync(call, task -> new Thread(task).start());
    }

    static class Awkward {

        @Bean
        RedisCacheManager withoutWriter(RedisConnectionFactory factory) {
            return new RedisCacheManager(
                    RedisCacheWriter.nonLockingRedisCacheWriter(factory),
                    RedisCacheConfiguration.defaultCacheConfig()) {
                @Override
                protected RedisCacheWriter getCacheWriter() {
                    return null; // as a mock does
                }
            };
        }

        @Bean
        RedisCacheManager withOwnCaches(RedisConnectionFactory factory) {
            RedisCacheWriter writer = RedisCacheWriter.nonLockingRedisCacheWriter(factory);
            return new RedisCacheManager(writer, RedisCacheConfiguration.defaultCacheConfig(), "prices") {
                @Override
                protected RedisCache createRedisCache(String name, RedisCacheConfiguration configuration) {
                    return new RedisCache(name, writer, configuration) {
                        @Override
                        protected Object lookup(Object key) {
                            return "its own";
                        }
                    };
                }
            };
        }

        @Bean
        @Lazy
        RedisCacheManager neverUsed() {
            throw new IllegalStateException("not configured");
        }
    }

    @Test
    void aManagerThatCannotBeExtendedStaysAsItIs() {
        CachesIT.shop(redis).withUserConfiguration(Writers.class, Awkward.class).run(application -> {
            assertThat(application).hasNotFailed();
            Cache own = application.getBean("withOwnCaches", CacheManager.class).getCache("prices");
            assertThat(own.get("apple", String.class)).isEqualTo("its own");
            assertThat(application.getBean(CacheManager.class).getCache("prices"))
                    .isInstanceOf(LockstepCache.class);
            CacheReport report = application.getBean(CacheReport.class);
            assertThat(report.caches()).containsKey("*");
            assertThat(report.ineffectiveProperties()).isEmpty();
            assertThat(report.caches().get("*")).contains("'prices' fails", "lookup");
        });
    }

    @Test
    void aCacheWithoutAPrefixIsClearedOnlyIfItsWriterAddsOne() {
        CachesIT.shop(redis).withUserConfiguration(Writers.class).run(application -> {
            application.getBean(Lockstep.class).primary().sync().set("session", "of a user");
            CacheManagerPostProcessor managers = application.getBean(CacheManagerPostProcessor.class);
            application.getBeansOfType(CacheManager.class).forEach((writer, manager) -> {
                RedisCacheManager bare = RedisCacheManager.builder(
                                ((RedisCache) manager.getCache("any")).getNativeCache())
                        .cacheDefaults(
                                RedisCacheConfiguration.defaultCacheConfig().disableKeyPrefix())
                        .build();
                Cache cache = ((CacheManager) managers.postProcessBeforeInitialization(bare, writer)).getCache("bare");
                cache.put("apple", "old");
                if (writer.equals("prefixing")) {
                    cache.clear();
                    assertThat(cache.get("apple")).isNull();
                } else {
                    assertThatThrownBy(cache::clear).hasMessageContaining("has no key prefix");
                    assertThatThrownBy(cache::invalidate).hasMessageContaining("has no key prefix");
                }
                assertThat(server.command("GET", "session")).isEqualTo("of a user");
            });
        });
    }
}
