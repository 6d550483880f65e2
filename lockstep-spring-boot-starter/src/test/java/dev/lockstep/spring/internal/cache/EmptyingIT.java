package dev.lockstep.spring.internal.cache;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.spring.LockstepConnectionFactory;
import dev.lockstep.spring.Tenant;
import dev.lockstep.spring.internal.cache.ordinary.LaterPuts;
import dev.lockstep.spring.internal.cache.ordinary.LockstepCache;
import dev.lockstep.spring.internal.cache.ordinary.NearValues;
import dev.lockstep.spring.internal.cache.ordinary.OutageTracker;
import io.lettuce.core.api.sync.RedisCommands;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;
import org.springframework.context.ApplicationContext;
import org.springframework.dao.QueryTimeoutException;
import org.springframework.data.redis.cache.BatchStrategies;
import org.springframework.data.redis.cache.BatchStrategy;
import org.springframework.data.redis.cache.RedisCacheConfiguration;
import org.springframework.data.redis.cache.RedisCacheManager;
import org.springframework.data.redis.cache.RedisCacheWriter;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.serializer.RedisSerializer;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/** Caches are emptied in steps that outlast outages, and nothing else is removed. */
@Execution(ExecutionMode.SAME_THREAD)
@Tag("long")
@Isolated("CacheFaultsIT counts the outages in the log")
class EmptyingIT {

    private static final Duration SOON = Duration.ofSeconds(60);

    private static ApplicationContextRunner shop(LocalDeployment servers) {
        return CachesIT.shop(servers, "lockstep.caching.timeout=500ms", "lockstep.timeout=2s");
    }

    private static ApplicationContextRunner shopOfTenants(LocalDeployment servers) {
        return shop(servers)
                .withBean(
                        RedisCacheConfiguration.class,
                        () -> RedisCacheConfiguration.defaultCacheConfig()
                                .computePrefixWith(name -> Tenant.current() + ":" + name + "::"));
    }

    private static Cache cache(ApplicationContext application, String name) {
        return application.getBean(CacheManager.class).getCache(name);
    }

    /** Waits for longer than the application does. */
    private static RedisCommands<String, String> redis(ApplicationContext application) {
        return application.getBean(Lockstep.class).primary().within(SOON).sync();
    }

    private static void fill(ApplicationContext application, String prefix, int thousands) {
        for (int i = 0; i < thousands; i++) {
            Map<String, String> entries = new LinkedHashMap<>();
            for (int j = 0; j < 1000; j++) {
                entries.put(prefix + "{" + i + "}" + j, "old");
            }
            redis(application).mset(entries);
        }
    }

    /** Waits until the cache reads an entry that it has not put itself, which it does only when no clear is pending. */
    private static void awaitUse(Cache cache) {
        LockstepCache extended = (LockstepCache) cache;
        byte[] value = RedisSerializer.java().serialize("new");
        await().atMost(SOON).ignoreExceptionsMatching(OutageTracker::isOutage).until(() -> {
            extended.getNativeCache().put(cache.getName(), extended.redisKeyOf("probe"), value, null);
            return cache.get("probe") != null;
        });
        cache.evict("probe");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aLargeCacheIsEmptiedWithoutKeysAlsoAfterAnOutage(boolean cluster) {
        try (LocalDeployment servers =
                (cluster ? LocalRedis.cluster().replicas(0).nodeTimeout(SOON) : LocalRedis.standalone()).start()) {
            shop(servers).run(application -> {
                Cache prices = cache(application, "p[ab]*?\\");
                List<LocalServer> primaries = servers.primaries();
                redis(application).set("pa-other::1", "matches the name as a pattern");
                for (boolean away : List.of(false, true)) {
                    fill(application, prices.getName() + "::", 20);
                    if (away) {
                        primaries.get(0).pause();
                        prices.clear();
                        assertThat(prices.get("{1}1")).isNull();
                        primaries.get(0).resume();
                    } else {
                        prices.clear();
                    }
                    awaitUse(prices);
                    assertThat(redis(application).dbsize()).isOne();
                    assertThat(redis(application).exists("pa-other::1")).isOne();
                }
                assertThat(primaries).allMatch(primary -> primary.calls("KEYS") == 0);
            });
        }
    }

    @Test
    void aRemovalGoesOnAfterAPause() {
        try (LocalDeployment servers = LocalRedis.standalone().start()) {
            shop(servers).run(application -> {
                LocalServer server = servers.primary();
                fill(application, "other::", 19);
                fill(application, "prices::", 1);
                LockstepCache prices = (LockstepCache) cache(application, "prices");
                BooleanSupplier removal = prices.removerOf(prices.scope()).incrementalRemoval(new LaterPuts());
                for (int i = 0; i < 15; i++) {
                    assertThat(removal.getAsBoolean()).isFalse();
                }
                server.pause();
                assertThatThrownBy(removal::getAsBoolean).matches(OutageTracker::isOutage);
                assertThatThrownBy(removal::getAsBoolean).matches(OutageTracker::isOutage);
                server.resume();
                await().atMost(SOON).ignoreExceptions().until(removal::getAsBoolean);
                assertThat(redis(application).dbsize()).isEqualTo(19_000);
                assertThat(server.calls("SCAN")).isLessThan(30);
            });
        }
    }

    @Test
    void aRemovalBeginsAgainOnANewPrimary() {
        try (LocalDeployment servers = LocalRedis.sentinel().start()) {
            shop(servers).run(application -> {
                fill(application, "prices::", 10);
                await().atMost(SOON)
                        .until(() -> servers.replicas().stream()
                                .allMatch(replica -> "10000".equals("" + replica.command("DBSIZE"))));
                LockstepCache prices = (LockstepCache) cache(application, "prices");
                BooleanSupplier removal = prices.removerOf(prices.scope()).incrementalRemoval(new LaterPuts());
                assertThat(removal.getAsBoolean()).isFalse();
                servers.primary().kill();
                await().atMost(SOON).ignoreExceptions().until(removal::getAsBoolean);
                assertThat(redis(application).dbsize()).isZero();
            });
        }
    }

    @Test
    void readsMissWhileAClearFromAnEventLoopIsRunning() {
        CompletableFuture<Void> mayDelete = new CompletableFuture<>();
        BatchStrategy delayed = (connection, name, pattern) -> {
            mayDelete.join();
            return BatchStrategies.keys().cleanCache(connection, name, pattern);
        };
        try (LocalDeployment servers = LocalRedis.standalone().start()) {
            shop(servers).run(application -> {
                CacheManager caches = managerWith(application, delayed);
                Cache prices = caches.getCache("prices");
                Cache stock = caches.getCache("stock");
                List.of(prices, stock).forEach(cache -> cache.put("apple", "old"));
                prices.put("pear", "old");
                try {
                    Mono.fromRunnable(prices::clear)
                            .subscribeOn(Schedulers.parallel())
                            .block();

                    assertThat(prices.retrieve("apple").join()).isNull();
                    assertThat(prices.get("apple", () -> "new")).isEqualTo("new");
                    assertThat(prices.putIfAbsent("pear", "new")).isNull();
                    assertThat(stock.get("apple", String.class)).isEqualTo("old");
                } finally {
                    mayDelete.complete(null);
                }
                awaitUse(prices);
            });
        }
    }

    @Test
    void putsAfterAClearFromAnEventLoopAreKeptAndTheStopWaitsForIt() {
        try (LocalDeployment servers = LocalRedis.standalone().start()) {
            CachesIT.shop(servers).run(application -> {
                Cache prices = cache(application, "prices");
                fill(application, "prices::", 50);

                Mono.fromRunnable(() -> {
                            prices.clear();
                            IntStream.range(0, 20).forEach(key -> prices.put(key, "new"));
                        })
                        .subscribeOn(Schedulers.parallel())
                        .block();
                await().until(() -> prices.get(19) != null);
                application.getBean(LockstepConnectionFactory.class).stop();

                assertThat(servers.primary().command("DBSIZE")).isEqualTo(20L);
            });
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void anImmediateEvictionWorksInACallbackOfTheClient(boolean allEntries) {
        try (LocalDeployment servers = LocalRedis.standalone().start()) {
            CachesIT.shop(servers).run(application -> {
                Cache prices = cache(application, "prices");
                prices.put("apple", "old");

                servers.primary().command("CLIENT", "PAUSE", "300"); // so that the I/O thread runs the callback
                application
                        .getBean(Lockstep.class)
                        .primary()
                        .async()
                        .get("other")
                        .thenApply(reply -> allEntries ? prices.invalidate() : prices.evictIfPresent("apple"))
                        .toCompletableFuture()
                        .join();

                assertThat(prices.get("apple")).isNull();
                await().until(() -> servers.primary().command("DBSIZE").equals(0L));
            });
        }
    }

    private static CacheManager managerWith(ApplicationContext application, BatchStrategy strategy) {
        redis(application).ping();
        RedisCacheManager springs = RedisCacheManager.builder(RedisCacheWriter.nonLockingRedisCacheWriter(
                        application.getBean(RedisConnectionFactory.class), strategy))
                .build();
        return (CacheManager) application
                .getBean(CacheManagerPostProcessor.class)
                .postProcessBeforeInitialization(springs, "cacheManager");
    }

    @Test
    void anOwnStrategyDoesTheRepairWhileOtherCachesAreInUse() {
        AtomicBoolean works = new AtomicBoolean();
        BatchStrategy own = (connection, name, pattern) -> {
            if (!works.get()) {
                throw new QueryTimeoutException("on purpose");
            }
            return connection.keyCommands().del("prices::apple".getBytes(StandardCharsets.UTF_8));
        };
        try (LocalDeployment servers = LocalRedis.standalone().start()) {
            shop(servers).run(application -> {
                CacheManager caches = managerWith(application, own);
                Cache prices = caches.getCache("prices");
                prices.put("apple", "old");
                prices.put("pear", "spared");
                prices.clear();
                awaitUse(caches.getCache("stock"));
                assertThat(prices.get("apple")).isNull();
                works.set(true);
                awaitUse(prices);
                assertThat(redis(application).keys("*")).containsExactly("prices::pear");
            });
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void tooManyChangesEmptyTheCacheButNeverTheDatabase(boolean prefix) {
        try (LocalDeployment servers = LocalRedis.standalone().start()) {
            shop(servers)
                    .withPropertyValues("spring.cache.redis.use-key-prefix=" + prefix)
                    .run(application -> {
                        LocalServer server = servers.primary();
                        redis(application).set("login", "kept");
                        Cache prices = cache(application, "prices");
                        prices.put("apple", "old");
                        server.pause();
                        prices.get("apple");
                        IntStream.range(0, 100_000).forEach(i -> prices.evict("" + i));
                        prices.evict("apple");
                        server.resume();
                        awaitUse(prices);
                        assertThat(redis(application).get("login")).isEqualTo("kept");
                        assertThat(redis(application).exists("prices::apple")).isZero();
                    });
        }
    }

    @Test
    void aUserWithTheRightsForSpringsCommandsOnlyCanClear() {
        try (LocalDeployment servers = LocalRedis.standalone().start()) {
            shop(servers).run(application -> {
                for (String command : List.of("-unlink", "-scan")) {
                    servers.primary().command("ACL", "SETUSER", "default", command);
                    fill(application, "prices::", 1);
                    cache(application, "prices").clear();
                    assertThat(redis(application).dbsize()).isZero();
                }
            });
        }
    }

    @Test
    void aStoppedApplicationDoesNotGiveItsRepairUp() {
        try (LocalDeployment servers = LocalRedis.standalone().start()) {
            shop(servers).run(application -> {
                LocalServer server = servers.primary();
                Cache prices = cache(application, "prices");
                awaitUse(prices);
                prices.put("apple", "old");
                server.pause();
                prices.get("apple");
                prices.evict("apple");
                application.stop();
                // For longer than an attempt takes. A read would fail if the outage had been given up.
                await().during(Duration.ofSeconds(3)).atMost(SOON).until(() -> prices.get("apple") == null);
                server.resume();
                application.start();
                awaitUse(prices);
                assertThat(prices.get("apple")).isNull();
            });
        }
    }

    @Test
    void whatIsMadeUpAfterAnOutageIsClearedForItsOwnTenant() {
        try (LocalDeployment servers = LocalRedis.standalone().start()) {
            shopOfTenants(servers).run(application -> {
                Cache prices = cache(application, "prices");
                awaitUse(prices);
                List<String> clearing =
                        IntStream.range(0, 1000).mapToObj(i -> "t" + i).toList();
                Stream.concat(clearing.stream(), Stream.of("", "spared", "overflowing"))
                        .forEach(tenant -> Tenant.run(tenant, () -> prices.put("apple", "old")));
                LocalServer server = servers.primary();
                server.pause();
                prices.get("apple");
                clearing.forEach(tenant -> Tenant.run(tenant, prices::clear));
                IntStream.range(0, 100_000).forEach(i -> prices.evict("" + i));
                Tenant.run("overflowing", () -> prices.evict("apple"));
                server.resume();

                await().atMost(SOON).until(() -> {
                    assertThat(Tenant.call("t999", () -> prices.get("apple"))).isNull();
                    assertThat(Tenant.call("overflowing", () -> prices.get("apple")))
                            .isNull();
                    return redis(application).dbsize() <= 2;
                });
                assertThat(redis(application).keys("*")).containsOnly(":prices::apple", "spared:prices::apple");
            });
        }
    }

    @Test
    void workOnAnotherThreadDoesNotChangeTheTenant() {
        try (LocalDeployment servers = LocalRedis.standalone().start()) {
            shopOfTenants(servers).run(application -> {
                Cache prices = cache(application, "prices");
                awaitUse(prices);
                prices.put("apple", "old");
                Tenant.run("a", () -> prices.put("apple", "old"));
                Tenant.call(
                                "b",
                                () -> prices.retrieve(
                                        "apple", () -> CompletableFuture.completedFuture("of " + Tenant.current())))
                        .join();

                Mono.fromRunnable(() -> Tenant.run("a", prices::clear))
                        .subscribeOn(Schedulers.parallel())
                        .block();

                await().untilAsserted(
                                () -> assertThat(redis(application).keys("*")).containsOnly(":prices::apple"));
            });
        }
    }

    @Test
    void aPrefixThatCannotBeClearedDoesNotHoldUpTheOthers() {
        try (LocalDeployment servers = LocalRedis.standalone().start()) {
            shopOfTenants(servers).run(application -> {
                Cache prices = cache(application, "prices");
                awaitUse(prices);
                List<String> tenants = List.of("denied", "allowed");
                tenants.forEach(tenant -> Tenant.run(tenant, () -> prices.put("apple", "old")));
                LocalServer server = servers.primary();
                server.command("ACL", "SETUSER", "default", "resetkeys", "~:*", "~allowed:*");
                server.pause();
                prices.get("apple");
                tenants.forEach(tenant -> Tenant.run(tenant, prices::clear));
                server.resume();

                await().atMost(SOON)
                        .untilAsserted(
                                () -> assertThat(redis(application).keys("*")).containsOnly("denied:prices::apple"));
            });
        }
    }

    @Test
    void aTenantClearsOnlyItsOwnPartOfTheNearCache() {
        try (LocalDeployment servers = LocalRedis.standalone().start()) {
            shopOfTenants(servers)
                    .withPropertyValues("lockstep.near-cache.prices.lease=1m")
                    .run(application -> {
                        Cache prices = cache(application, "prices");
                        awaitUse(prices);
                        NearValues near = application
                                .getBean(CacheManagerPostProcessor.class)
                                .features()
                                .nearCaches("prices")
                                .findAny()
                                .orElseThrow();
                        for (String tenant : List.of("a", "b")) {
                            Tenant.run(tenant, () -> prices.put("apple", "old"));
                            long before = near.hits();
                            await().until(() ->
                                    Tenant.call(tenant, () -> prices.get("apple")) != null && near.hits() > before);
                        }

                        Tenant.run("a", prices::clear);

                        assertThat(Tenant.call("a", () -> prices.get("apple"))).isNull();
                        await().until(() ->
                                near.find("b:prices::apple".getBytes(StandardCharsets.UTF_8), null) != null);
                    });
        }
    }
}
