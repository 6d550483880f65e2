package dev.lockstep.spring.internal.cache;

import static java.util.concurrent.CompletableFuture.completedFuture;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.spring.Applications;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.cache.autoconfigure.CacheAutoConfiguration;
import org.springframework.boot.cache.autoconfigure.CacheManagerCustomizer;
import org.springframework.boot.cache.autoconfigure.RedisCacheManagerBuilderCustomizer;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;
import org.springframework.cache.concurrent.ConcurrentMapCache;
import org.springframework.cache.concurrent.ConcurrentMapCacheManager;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.dao.InvalidDataAccessApiUsageException;
import org.springframework.data.redis.cache.BatchStrategies;
import org.springframework.data.redis.cache.RedisCache;
import org.springframework.data.redis.cache.RedisCacheConfiguration;
import org.springframework.data.redis.cache.RedisCacheManager;
import org.springframework.data.redis.cache.RedisCacheWriter;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.core.StringRedisTemplate;

/** What an application gets that caches by annotations, on servers that live. */
@Execution(ExecutionMode.SAME_THREAD)
class CachesIT {

    private static LocalDeployment redis;

    @BeforeAll
    static void start() {
        redis = LocalRedis.standalone().start();
    }

    @AfterAll
    static void stop() {
        redis.close();
    }

    @BeforeEach
    void empty() {
        redis.flushAll();
        Products.PRICES.clear();
        Products.PRICES.put("apple", "1.00");
    }

    static ApplicationContextRunner shop(LocalDeployment servers, String... properties) {
        return Applications.runner(servers)
                .withConfiguration(
                        AutoConfigurations.of(CacheAutoConfiguration.class, LockstepCacheAutoConfiguration.class))
                .withUserConfiguration(Products.Shop.class)
                .withPropertyValues(properties);
    }

    private static ApplicationContextRunner shop(String... properties) {
        return shop(redis, properties);
    }

    /** Reads until a read asks nobody. */
    static void awaitNear(Products products, SimpleMeterRegistry meters, String product) {
        await().atMost(Duration.ofSeconds(20))
                .pollInterval(Duration.ofMillis(2))
                .until(() -> {
                    double before = nearHits(meters);
                    products.price(product);
                    return nearHits(meters) > before;
                });
    }

    static double nearHits(SimpleMeterRegistry meters) {
        return meters.get("lockstep.near.cache.reads")
                .tag("result", "hit")
                .functionCounter()
                .count();
    }

    static SimpleMeterRegistry meters(org.springframework.beans.factory.ListableBeanFactory application) {
        SimpleMeterRegistry meters = new SimpleMeterRegistry();
        application.getBeansOfType(MeterBinder.class).values().forEach(binder -> binder.bindTo(meters));
        return meters;
    }

    @Test
    @ExtendWith(OutputCaptureExtension.class)
    void settingsOfACacheWhoseNameWasReadOtherwiseAreToldOf(CapturedOutput output) {
        shop("lockstep.near-cache.shopgoods.entries=10").run(application -> {
            CacheManager caches = application.getBean(CacheManager.class);
            caches.getCache("shop:goods").get("apple");
            assertThat(output).containsOnlyOnce("lockstep.near-cache.shopgoods: the cache 'shop:goods' does not match");
            caches.getCache("shop:goods").get("apple");
            assertThat(output).containsOnlyOnce("use lockstep.near-cache.[shop\\:goods]");
        });
    }

    @Test
    void aCacheWithoutAPrefixDoesNotClearTheDatabase() {
        shop("spring.cache.redis.use-key-prefix=false", "lockstep.caching.clear-whole-database=other")
                .run(application -> {
                    RedisCache prices =
                            (RedisCache) application.getBean(CacheManager.class).getCache("prices");
                    redis.primary().command("MSET", "session", "of a user", "apple", "old");

                    for (Runnable clear : List.<Runnable>of(
                            application.getBean(Products.class)::allChanged,
                            prices::invalidate,
                            () -> prices.clear("*"))) {
                        assertThatThrownBy(clear::run)
                                .isInstanceOf(InvalidDataAccessApiUsageException.class)
                                .hasMessageContainingAll("'prices'", "lockstep.caching.clear-whole-database=prices");
                    }
                    prices.clear("app*");

                    assertThat(entries()).containsOnlyKeys("session");
                });
    }

    @Test
    void aClearByPatternDiscardsTheValueOfARunningLoad() {
        shop().run(application -> {
            RedisCache prices =
                    (RedisCache) application.getBean(CacheManager.class).getCache("prices");

            prices.get("apple", () -> {
                prices.clear("app*");
                return "old";
            });

            assertThat(prices.get("apple")).isNull();
        });
    }

    @Test
    void aCacheWithoutAPrefixClearsADatabaseOfItsOwn() {
        shop("spring.cache.redis.use-key-prefix=false", "lockstep.caching.clear-whole-database=prices")
                .run(application -> {
                    redis.primary().command("SET", "apple", "old");
                    application.getBean(Products.class).allChanged();
                    assertThat(entries()).isEmpty();
                });
    }

    @Test
    void entriesInRedisAreThoseOfSpringAlone() {
        String[] settings = {
            "spring.cache.redis.time-to-live=1h",
            "spring.cache.redis.key-prefix=shop:",
            "spring.cache.cache-names=prices,all"
        };
        List<Map<String, String>> seen = new ArrayList<>();
        for (String enabled : List.of("lockstep.enabled=false", "lockstep.enabled=true")) {
            shop(settings).withPropertyValues(enabled).run(application -> {
                Products products = application.getBean(Products.class);
                products.price("apple");
                products.priceOnce("no such product");
                products.change("pear", "2.00");
                products.priceLater("plum").join();
                products.all().collectList().block();
                await().atMost(Duration.ofSeconds(10)).until(() -> entries().size() == 5);
                seen.add(entries());
                assertThat(application.getBean(CacheManager.class).getCacheNames())
                        .containsExactly("prices", "all");
            });
            redis.flushAll();
        }
        assertThat(seen.get(1)).isEqualTo(seen.get(0)).containsKey("shop:prices::apple");
    }

    /** All that is in Redis, and whether it expires. */
    private static Map<String, String> entries() {
        Map<String, String> entries = new TreeMap<>();
        for (Object name : (List<?>) redis.primary().command("KEYS", "*")) {
            String key = (String) name;
            boolean expires = (Long) redis.primary().command("PTTL", key) > 3_000_000;
            entries.put(key, redis.primary().command("DUMP", key) + (expires ? " within an hour" : ""));
        }
        return entries;
    }

    @Test
    void podsWithLockstepAndWithoutShareEntries() {
        shop("lockstep.near-cache.prices.entries=100")
                .run(application -> shop("lockstep.enabled=false").run(plain -> {
                    Products ours = application.getBean(Products.class);
                    Products theirs = plain.getBean(Products.class);
                    SimpleMeterRegistry meters = meters(application);
                    assertThat(theirs.price("apple")).isEqualTo("1.00");
                    awaitNear(ours, meters, "apple");
                    assertThat(ours.asked()).isEqualTo(0);

                    theirs.change("apple", "1.10");
                    await().atMost(Duration.ofSeconds(10))
                            .until(() -> ours.price("apple").equals("1.10"));
                    ours.change("apple", "1.20");
                    assertThat(theirs.price("apple")).isEqualTo("1.20");
                    theirs.allChanged();
                    await().atMost(Duration.ofSeconds(10)).until(() -> {
                        ours.price("apple");
                        return ours.asked() == 1;
                    });
                }));
    }

    @Test
    void whatIsWrittenIsReadAtOnceAlsoWhereItIsKeptInThisProcess() {
        shop("lockstep.near-cache.prices.entries=100").run(application -> {
            Products products = application.getBean(Products.class);
            SimpleMeterRegistry meters = meters(application);
            products.price("apple");
            awaitNear(products, meters, "apple");
            for (int i = 0; i < 300; i++) {
                products.change("apple", "" + i);
                assertThat(products.price("apple")).isEqualTo("" + i);
                Products.PRICES.put("apple", "changed " + i);
                if (i % 2 == 0) {
                    products.changed("apple");
                } else {
                    products.allChanged();
                }
                assertThat(products.price("apple")).isEqualTo("changed " + i);
            }
            assertThat(nearHits(meters)).isPositive();
        });
    }

    @Test
    void asynchronousValuesAreCachedToo() {
        shop("lockstep.near-cache.prices.entries=100").run(application -> {
            Products products = application.getBean(Products.class);
            assertThat(products.priceLater("apple").join()).isEqualTo("1.00");
            assertThat(products.priceLaterOnce("apple").join()).isEqualTo("1.00");
            assertThat(products.priceAsMono("apple").block()).isEqualTo("1.00");
            assertThat(products.asked()).isEqualTo(1);
            Products.PRICES.put("apple", "2.00");
            products.changed("apple");
            assertThat(products.priceLaterOnce("apple").join()).isEqualTo("2.00");
            assertThat(products.asked()).isEqualTo(2);
            products.changed("apple");
            assertThat(products.priceAsMono("apple").block()).isEqualTo("2.00");
            assertThat(products.price("apple")).isEqualTo("2.00");
            assertThat(products.asked()).isEqualTo(3);
            assertThat(products.all().collectList().block()).containsExactly("2.00");
            assertThat(products.all().collectList().block()).containsExactly("2.00");
            assertThat(products.asked()).isEqualTo(4);
        });
    }

    @Test
    void aValueIsLoadedOnceForAllThreadsAndPods() {
        shop().run(one -> shop().run(other -> {
            List<Products> pods = List.of(one.getBean(Products.class), other.getBean(Products.class));
            pods.forEach(pod -> pod.loadsTake(300));
            List<Callable<String>> calls = new ArrayList<>();
            for (int i = 0; i < 40; i++) {
                Products pod = pods.get(i % 2);
                calls.add(
                        i % 4 < 2
                                ? () -> pod.priceOnce("apple")
                                : () -> pod.priceLaterOnce("apple").join());
            }
            assertThat(together(calls)).containsOnly("1.00");
            assertThat(pods.get(0).asked() + pods.get(1).asked()).isEqualTo(1);
        }));
    }

    @Test
    @Timeout(30)
    void aSynchronizedLoadCanAskForItsOwnKey() {
        shop().run(application -> {
            Cache prices = application.getBean(CacheManager.class).getCache("prices");

            assertThat(prices.get("apple", () -> prices.get("apple", () -> "1") + ".00"))
                    .isEqualTo("1.00");
            assertThat(prices.retrieve(
                                    "pear",
                                    () -> prices.retrieve("pear", () -> completedFuture("2"))
                                            .thenApply(inner -> inner + ".00"))
                            .get())
                    .isEqualTo("2.00");

            assertThat(prices.get("apple", String.class)).isEqualTo("1.00");
            assertThat(prices.get("pear", String.class)).isEqualTo("2.00");
        });
    }

    @Tag("long")
    @ParameterizedTest
    @ValueSource(strings = {"thread", "future", "pod"})
    void aSynchronizedLoadCanWaitForAnotherCallerOfItsKeyDuringAStampede(String inner) {
        shop().run(one -> shop().run(other -> {
            Cache prices = one.getBean(CacheManager.class).getCache("prices");
            Cache innerPrices = (inner.equals("pod") ? other : one)
                    .getBean(CacheManager.class)
                    .getCache("prices");
            AtomicInteger loads = new AtomicInteger();
            Supplier<CompletableFuture<String>> loader = () -> {
                loads.incrementAndGet();
                return CompletableFuture.supplyAsync(
                                () -> innerPrices.get("apple", () -> "1.00"), task -> new Thread(task).start())
                        .orTimeout(30, TimeUnit.SECONDS);
            };
            Callable<String> call = inner.equals("future")
                    ? () -> prices.retrieve("apple", loader).join()
                    : () -> prices.get("apple", () -> loader.get().join());

            assertThat(together(Collections.nCopies(20, call))).containsOnly("1.00");
            assertThat(loads).hasValue(1);
        }));
    }

    @Tag("long")
    @Test
    void aSlowLoadIsSharedByAllThreadsAndPodsOfACallPath() {
        shop().run(one -> shop().run(other -> {
            List<Products> pods = List.of(one.getBean(Products.class), other.getBean(Products.class));
            pods.forEach(pod -> pod.loadsTake(4000));
            List<Callable<String>> calls = new ArrayList<>();
            for (int i = 0; i < 40; i++) {
                Products pod = pods.get(i % 2);
                calls.add(() -> pod.priceOnce("apple"));
            }
            assertThat(together(calls)).containsOnly("1.00");
            assertThat(pods.get(0).asked() + pods.get(1).asked()).isEqualTo(1);
        }));
    }

    @Test
    void aSynchronizedMissSendsFiveCommands() {
        try (LocalDeployment own = LocalRedis.standalone().start()) {
            shop("spring.data.redis.port=" + own.primary().port()).run(application -> {
                application.getBean(Products.class).priceOnce("apple");
                await().until(() -> own.primary().calls("del") == 1);
                assertThat(own.primary().calls("get"))
                        .as("the value, before and after the claim")
                        .isEqualTo(2);
                assertThat(own.primary().calls("set"))
                        .as("the claim and the value")
                        .isEqualTo(2);
            });
        }
    }

    private static Collection<String> together(List<Callable<String>> calls) throws Exception {
        ExecutorService threads = Executors.newFixedThreadPool(calls.size());
        try {
            List<String> answers = new ArrayList<>();
            for (Future<String> answer : threads.invokeAll(calls)) {
                answers.add(answer.get());
            }
            return answers;
        } finally {
            threads.shutdown();
        }
    }

    @Tag("long")
    @Test
    void aPodThatDiedWhileItLoadedIsNotWaitedForForLong() {
        shop().run(application -> {
            redis.primary()
                    .command(
                            "SET",
                            "prices::apple~load",
                            "lockstep-load-claim:" + UUID.randomUUID() + "/1/7",
                            "PX",
                            "3000");
            long began = System.nanoTime();
            assertThat(application.getBean(Products.class).priceOnce("apple")).isEqualTo("1.00");
            assertThat(Duration.ofNanos(System.nanoTime() - began))
                    .isBetween(Duration.ofSeconds(2), Duration.ofSeconds(30));
        });
    }

    @Test
    @Timeout(60)
    void aKeyMayEndLikeTheClaimOfAnother() {
        shop().run(application -> {
            Cache prices = application.getBean(CacheManager.class).getCache("prices");

            assertThat(prices.get("apple~load", () -> "1.00")).isEqualTo("1.00");
            assertThat(prices.get("apple", () -> "2.00")).isEqualTo("2.00");
            assertThat(prices.get("apple~load", String.class)).isEqualTo("1.00");

            assertThat(prices.get("pear", () -> prices.get("pear~load") == null ? "a miss" : "a hit"))
                    .isEqualTo("a miss");
        });
    }

    @Test
    void whatWasLoadedBeforeAChangeIsNotKept() {
        shop().run(application -> {
            Products products = application.getBean(Products.class);
            products.loadsTake(300);
            ExecutorService thread = Executors.newSingleThreadExecutor();
            Future<String> loading = thread.submit(() -> products.priceOnce("apple"));
            await().until(() ->
                    redis.primary().command("EXISTS", "prices::apple~load").equals(1L));
            Thread.sleep(50); // it has asked for the price by now
            Products.PRICES.put("apple", "2.00");
            products.changed("apple");
            assertThat(products.priceOnce("apple")).isEqualTo("2.00");
            assertThat(loading.get()).isEqualTo("1.00");
            assertThat(products.priceOnce("apple")).isEqualTo("2.00");
            thread.shutdown();
        });
    }

    @Test
    void statisticsCountWhatThisProcessAnswersToo() {
        shop("spring.cache.redis.enable-statistics=true", "lockstep.near-cache.prices.entries=100")
                .run(application -> {
                    Products products = application.getBean(Products.class);
                    products.price("apple");
                    for (int i = 0; i < 9; i++) {
                        products.price("apple");
                    }
                    products.changed("apple");
                    RedisCache cache =
                            (RedisCache) application.getBean(CacheManager.class).getCache("prices");
                    var statistics = cache.getStatistics();
                    assertThat(List.of(
                                    statistics.getGets(),
                                    statistics.getHits(),
                                    statistics.getMisses(),
                                    statistics.getPuts(),
                                    statistics.getDeletes()))
                            .containsExactly(10L, 9L, 1L, 1L, 1L);
                });
    }

    @Test
    void beansThatSetCachesUpAreHeardAndOtherKindsStandBeside() {
        shop("spring.cache.cache-names=prices").withUserConfiguration(Own.class).run(application -> {
            RedisCacheManager caches = application.getBean(RedisCacheManager.class);
            assertThat(caches.isTransactionAware()).isTrue();
            assertThat(caches.isAllowRuntimeCacheCreation()).isFalse();
            assertThat(caches.getCacheNames()).containsExactlyInAnyOrder("prices", "all", "truth");
            assertThat(caches.getCache("truth")).isInstanceOf(ConcurrentMapCache.class);
            assertThat(caches.getCache("unknown")).isNull();
            Products products = application.getBean(Products.class);
            assertThat(products.price("apple")).isEqualTo("1.00");
            products.allChanged();
            assertThat(application.getBean(StringRedisTemplate.class).keys("*")).isEmpty();
            products.price("apple");
            assertThat(application.getBean(StringRedisTemplate.class).keys("*")).containsExactly("own/prices/apple");
        });
    }

    /** All that Spring Boot listens to. */
    @Configuration(proxyBeanMethods = false)
    static class Own {

        @Bean
        RedisCacheConfiguration configuration() {
            return RedisCacheConfiguration.defaultCacheConfig().computePrefixWith(name -> "own/" + name + "/");
        }

        @Bean
        RedisCacheManagerBuilderCustomizer builder(RedisConnectionFactory factory) {
            return builder -> builder.cacheWriter(
                            RedisCacheWriter.nonLockingRedisCacheWriter(factory, BatchStrategies.scan(100)))
                    .withCacheConfiguration("all", builder.cacheDefaults())
                    .disableCreateOnMissingCache();
        }

        @Bean
        CacheManagerCustomizer<RedisCacheManager> customizer() {
            return caches -> caches.setTransactionAware(true);
        }

        @Bean
        NamedCaches truth() {
            Map<String, Cache> caches = new LinkedHashMap<>(Map.of("truth", new ConcurrentMapCache("truth")));
            return new NamedCaches() {
                @Override
                public @Nullable Cache cache(String name) {
                    return caches.get(name);
                }

                @Override
                public Collection<String> names() {
                    return caches.keySet();
                }
            };
        }
    }

    @Test
    void whatAnApplicationSetsUpByItselfStays() {
        shop("spring.cache.type=simple")
                .run(application -> assertThat(application.getBean(CacheManager.class))
                        .isInstanceOf(ConcurrentMapCacheManager.class));
        shop("lockstep.caching.enabled=false")
                .run(application -> assertThat(application.getBean(CacheManager.class))
                        .hasSameClassAs(RedisCacheManager.create(application.getBean(RedisConnectionFactory.class))));
        shop().withBean(
                        "caches",
                        RedisCacheManager.class,
                        () -> RedisCacheManager.create(
                                new org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory()))
                .run(application -> assertThat(
                                application.getBean(CacheManager.class).getClass())
                        .isEqualTo(RedisCacheManager.class));
    }

    @Test
    void aLeaseThatCannotBeKeptIsNamed() {
        shop("lockstep.near-cache.prices.lease=1ms").run(application -> {
            assertThat(application).hasFailed();
            assertThat(Stream.iterate(application.getStartupFailure(), cause -> cause != null, Throwable::getCause)
                            .map(Throwable::getMessage))
                    .anyMatch(message -> message.matches("(?s).*near cache lease must be .*, but was 1 ms.*"))
                    .anyMatch(message -> message.contains("lockstep.near-cache.prices"));
        });
    }

    @Test
    void aMissingReplicaDoesNotFailALoad() {
        try (LocalDeployment alone = LocalRedis.standalone().start()) {
            shop(alone, "lockstep.durability.replicas=1", "lockstep.durability.timeout=20ms")
                    .run(application -> {
                        Cache cache = application.getBean(CacheManager.class).getCache("prices");
                        application.getBean(Lockstep.class).primary().sync().ping();
                        cache.put(1, "loaded");
                        cache.get(2, () -> "loaded");
                        cache.retrieve(3, () -> CompletableFuture.completedFuture("loaded"))
                                .join();
                        assertThat(List.of(1, 2, 3))
                                .map(key -> cache.get(key, String.class))
                                .containsOnly("loaded");
                        assertThatThrownBy(() -> cache.evict(1)).hasStackTraceContaining("NotDurableException");
                    });
        }
    }
}
