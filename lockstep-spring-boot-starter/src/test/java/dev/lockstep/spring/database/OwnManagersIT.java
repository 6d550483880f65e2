package dev.lockstep.spring.database;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.local.internal.log.LogLines;
import dev.lockstep.spring.Tenant;
import dev.lockstep.spring.internal.database.eviction.TemplateDeletions;
import dev.lockstep.spring.internal.support.EffectiveSettings;
import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.aopalliance.intercept.MethodInterceptor;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.aop.support.NameMatchMethodPointcutAdvisor;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;
import org.springframework.cache.concurrent.ConcurrentMapCacheManager;
import org.springframework.cache.support.CompositeCacheManager;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.dao.DataAccessException;
import org.springframework.data.redis.cache.RedisCache;
import org.springframework.data.redis.cache.RedisCacheConfiguration;
import org.springframework.data.redis.cache.RedisCacheManager;
import org.springframework.data.redis.cache.RedisCacheWriter;
import org.springframework.data.redis.connection.RedisConnection;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.core.ScanOptions;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.data.redis.serializer.RedisSerializationContext;
import org.springframework.data.redis.serializer.RedisSerializer;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/** An application's own cache manager gets the features that properties name, and keeps its behaviour. */
@Tag("long")
class OwnManagersIT {

    private static final RedisCacheConfiguration ONE_COLON =
            RedisCacheConfiguration.defaultCacheConfig().computePrefixWith(name -> name + ":");
    private static final String NEVER_OLDER = "lockstep.cache.prices.database=never-older";
    private static final String NEAR = "lockstep.near-cache.names.entries=10";

    private final LocalDeployment redis = LocalRedis.standalone().start();

    @AfterEach
    void stop() {
        redis.close();
    }

    private ApplicationContextRunner shop(
            Function<RedisConnectionFactory, CacheManager> manager, String... properties) {
        return new ApplicationContextRunner()
                .withUserConfiguration(Shop.class)
                .withInitializer(context -> ((GenericApplicationContext) context)
                        .registerBean(
                                "own",
                                CacheManager.class,
                                () -> manager.apply(context.getBean(RedisConnectionFactory.class))))
                .withPropertyValues(
                        "spring.data.redis.url=" + redis.uri(),
                        "spring.datasource.url=" + Shop.database(),
                        "spring.autoconfigure.exclude=" + Shop.JPA,
                        "lockstep.database.create-tables=true",
                        "lockstep.timeout=2s")
                .withPropertyValues(properties);
    }

    private static RedisCacheManager renaming(RedisConnectionFactory factory) {
        return new ManagerKind.Renaming(RedisCacheWriter.nonLockingRedisCacheWriter(factory), name -> ONE_COLON, true);
    }

    /** Reads until one read sends no GET. */
    private static void awaitNearHit(ConfigurableApplicationContext shop, Cache cache, String key, String value) {
        Supplier<String> gets = () -> shop.getBean(Lockstep.class)
                .primary()
                .sync()
                .info("commandstats")
                .replaceAll("(?s).*cmdstat_get:calls=(\\d+).*", "$1");
        await().pollInSameThread().until(() -> {
            String before = gets.get();
            assertThat(cache.get(key, String.class)).isEqualTo(value);
            return gets.get().equals(before);
        });
    }

    @Test
    void aSubclassKeepsItsTenantsExpiriesAndClass() {
        shop(OwnManagersIT::renaming, NEAR)
                .withInitializer(
                        context -> TestPropertyValues.of(Map.of("lockstep.cache.[prices:*].database", "never-older"))
                                .applyTo(context))
                .run(shop -> {
                    Shop.Prices prices = shop.getBean(Shop.Prices.class);
                    RedisCacheManager manager = shop.getBean(ManagerKind.Renaming.class);
                    Cache expiring = Tenant.call("a", () -> manager.getCache("prices#30"));
                    Shop.fill(expiring, 1, () -> expiring.get(1, () -> prices.loadDirectly(1)));
                    assertThat(shop.getBean(Lockstep.class).primary().sync().ttl("prices:a:~v2:1"))
                            .isBetween(1500L, 1800L);
                    assertThat(Tenant.call("b", () -> manager.getCache("prices").get(1)))
                            .isNull();

                    shop.getBean(TransactionTemplate.class).executeWithoutResult(status -> {
                        Tenant.run("a", () -> prices.change(1, 11));
                        assertThat(Shop.elsewhere(() -> Tenant.call("a", () -> prices.of(1))))
                                .isEqualTo(10);
                    });
                    assertThat(expiring.get(1, () -> prices.loadDirectly(1))).isEqualTo(11);
                    prices.raiseAll(); // without a tenant, Spring's pattern covers all of them
                    assertThat(expiring.get(1)).isNull();

                    manager.getCache("names#5").put("k", "v");
                    awaitNearHit(shop, manager.getCache("names"), "k", "v");
                    assertThat(manager.getCache("other")).isInstanceOf(RedisCache.class);
                    assertThat(manager.getCacheConfigurations()).containsKeys("prices#30:a", "names", "other");
                });
    }

    @Test
    void anExactNameSaysThatItLeavesTenantsOutAndStillClearsThem() {
        shop(OwnManagersIT::renaming, NEVER_OLDER).run(shop -> {
            Shop.Prices prices = shop.getBean(Shop.Prices.class);
            assertThat(Tenant.call("a", () -> prices.of(1))).isEqualTo(10);
            prices.raiseAll();
            assertThat(Tenant.call("a", () -> prices.of(1))).isEqualTo(11);
            assertThat(shop.getBean("lockstepCacheReport", EffectiveSettings.class)
                            .caches()
                            .get("prices"))
                    .contains("lockstep.cache.[prices\\:*]");
        });
    }

    @ParameterizedTest
    @EnumSource(names = {"PLAIN", "DECORATING"})
    void aTransactionAwareManagerEvictsADatabaseCacheBeforeTheCommit(ManagerKind kind) {
        shop(
                        factory -> {
                            RedisCacheManager manager =
                                    (RedisCacheManager) kind.create(factory, Map.of("prices", ONE_COLON));
                            manager.setTransactionAware(true);
                            return manager;
                        },
                        NEVER_OLDER,
                        NEAR)
                .run(shop -> {
                    Cache names = Shop.cache(shop, "names");
                    changeAndReadAtCommit(shop, () -> {
                        names.put("k", "v");
                        assertThat(names.get("k")).isNull();
                    });
                    awaitNearHit(shop, names, "k", "v");
                });
    }

    @Test
    void evictionsStillRemoveTheKeysThatATemplateUses() {
        shop(RedisCacheManager::create, NEVER_OLDER).run(shop -> {
            StringRedisTemplate template = shop.getBean(StringRedisTemplate.class);
            template.opsForValue().multiSet(Map.of("prices::1", "10", "prices::2", "20"));
            shop.getBean(Shop.Prices.class).change(1, 11);
            assertThat(template.keys("prices::*")).containsExactly("prices::2");
            shop.getBean(Shop.Prices.class).raiseAll();
            assertThat(template.keys("prices::*")).isEmpty();
        });
    }

    @Test
    void aCallThatAnAdvisorRejectsEvictsNothing() {
        NameMatchMethodPointcutAdvisor validation = new NameMatchMethodPointcutAdvisor((MethodInterceptor) call -> {
            throw new IllegalArgumentException("invalid");
        });
        validation.setMappedName("forget");
        shop(RedisCacheManager::create, NEVER_OLDER).run(shop -> {
            Shop.Prices prices = shop.getBean(Shop.Prices.class);
            ((Advised) prices).addAdvisor(((Advised) prices).getAdvisorCount() - 1, validation);
            Shop.fill(Shop.cache(shop, "prices"), 1, () -> prices.of(1));
            assertThatThrownBy(() -> prices.forget(1)).hasMessage("invalid");
            assertThat(Shop.cache(shop, "prices").get(1)).isNotNull();
        });
    }

    @Test
    void deletingSpringsKeyByTemplateEvicts() {
        shop(RedisCacheManager::create, NEVER_OLDER).run(shop -> {
            StringRedisTemplate template = shop.getBean(StringRedisTemplate.class);
            Cache cache = Shop.cache(shop, "prices");
            List.of(1, 2)
                    .forEach(id -> Shop.fill(
                            cache, id, () -> shop.getBean(Shop.Prices.class).of(id)));
            template.delete("prices::1");
            assertThat(cache.get(1)).isNull();
            assertThat(cache.get(2)).isNotNull();
            template.opsForValue().set("prices::counter", "1");
            cache.get(
                    50,
                    () -> template.unlink(IntStream.range(2, 20)
                            .mapToObj(id -> "prices::" + id)
                            .toList()));
            assertThat(cache.get(2)).isNull();
            try (LogLines log = new LogLines(TemplateDeletions.class.getName())) {
                assertThat(template.keys("prices::*")).containsExactly("prices::counter");
                assertThat(log.lines()).anyMatch(line -> line.contains("keys with the prefix 'prices::"));
            }
        });
    }

    @Test
    void otherWaysToDeleteByTemplateLeaveNoValue() {
        shop(RedisCacheManager::create, NEVER_OLDER).run(shop -> {
            StringRedisTemplate template = shop.getBean(StringRedisTemplate.class);
            Cache cache = Shop.cache(shop, "prices");
            String key = "prices::1";
            Map<String, Runnable> ways = new LinkedHashMap<>();
            for (String pattern : List.of("prices::*", "*prices::*", "*::1", "prices*")) {
                ways.put(pattern, () -> template.delete(template.keys(pattern)));
            }
            ways.put(
                    "scan",
                    () -> template.scan(
                                    ScanOptions.scanOptions().match("prices::*").build())
                            .forEachRemaining(template::delete));
            ways.put("hasKey", () -> Stream.of(key).filter(template::hasKey).forEach(template::delete));
            ways.put("expire", () -> template.expire(key, Duration.ZERO));
            ways.put("expireAt", () -> template.expireAt(key, Instant.EPOCH));
            ways.put("getAndDelete", () -> template.opsForValue().getAndDelete(key));
            ways.put("getAndExpire", () -> template.opsForValue().getAndExpire(key, Duration.ofMillis(1)));
            ways.forEach((name, way) -> {
                Shop.fill(cache, 1, () -> shop.getBean(Shop.Prices.class).of(1));
                List.of("*", "names::*").forEach(template::keys);
                template.hasKey("prices::2");
                assertThat(cache.get(1)).isNotNull();
                way.run();
                assertThat(cache.get(1)).as(name).isNull();
            });
        });
    }

    @Test
    void aKeyTimeoutDefersAnEvictionInsteadOfWaitingForRedis() {
        shop(RedisCacheManager::create, NEAR, "lockstep.timeout=1h", "lockstep.key-timeout.[names]=1s")
                .run(shop -> {
                    Cache names = Shop.cache(shop, "names");
                    Shop.fill(names, "k", () -> names.put("k", "v"));
                    LocalServer primary = redis.primary();
                    primary.pause();
                    names.evict("k");
                    assertThat(names.get("k")).isNull();
                    primary.resume();
                    await().ignoreExceptions()
                            .until(() ->
                                    !shop.getBean(StringRedisTemplate.class).hasKey("names::k"));
                });
    }

    @Test
    void anOwnWriterEncodesValuesAndEvictsByPattern() {
        Function<RedisConnectionFactory, CacheManager> encoding = factory ->
                new RedisCacheManager(new ManagerKind.Writer(factory, () -> "", true).asCacheWriter(), ONE_COLON);
        shop(encoding, NEAR).run(shop -> {
            Cache names = Shop.cache(shop, "names");
            names.put("k-1", "v");
            assertThat(shop.getBean(Lockstep.class).primary().sync().get("names:k-1"))
                    .isBase64();
            awaitNearHit(shop, names, "k-1", "v");
            names.evict("k-*");
            assertThat(names.get("k-1")).isNull();
        });
        shop(encoding, NEVER_OLDER)
                .run(shop ->
                        assertThat(shop).getFailure().hasMessageContainingAll("lockstep.cache.prices", "serializer"));
    }

    @Test
    void aWriterThatExtendsExpiriesKeepsItsHits() {
        shop(
                        factory -> {
                            ProxyFactory writer =
                                    new ProxyFactory(RedisCacheWriter.nonLockingRedisCacheWriter(factory));
                            writer.addAdvice((MethodInterceptor) call -> {
                                Object result = call.proceed();
                                if (result instanceof byte[]) {
                                    try (RedisConnection connection = factory.getConnection()) {
                                        connection.keyCommands().expire((byte[]) call.getArguments()[1], 60);
                                    }
                                }
                                return result;
                            });
                            return new RedisCacheManager((RedisCacheWriter) writer.getProxy(), ONE_COLON);
                        },
                        NEAR)
                .run(shop -> {
                    Cache names = Shop.cache(shop, "names");
                    Shop.fill(names, "k", () -> names.put("k", "v"));
                    assertThat(shop.getBean("lockstepCacheReport", EffectiveSettings.class)
                                    .ineffectiveProperties())
                            .containsKey("lockstep.near-cache.names");
                });
    }

    @Test
    void annotationsReachACacheThatTheManagerRenames() {
        shop(
                        factory ->
                                new RedisCacheManager(RedisCacheWriter.nonLockingRedisCacheWriter(factory), ONE_COLON) {
                                    @Override
                                    public Cache getCache(String name) {
                                        return super.getCache("shop_" + name);
                                    }
                                },
                        "lockstep.cache.[shop_*].database=never-older")
                .run(shop -> changeAndReadAtCommit(shop, () -> {}));
    }

    private static void changeAndReadAtCommit(ConfigurableApplicationContext shop, Runnable inTransaction) {
        Shop.Prices prices = shop.getBean(Shop.Prices.class);
        Shop.fill(Shop.cache(shop, "prices"), 1, () -> prices.of(1));
        prices.change(1, 11, () -> {
            TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
                @Override
                public void afterCommit() {
                    assertThat(Shop.elsewhere(() -> prices.of(1))).isEqualTo(11);
                }
            });
            inTransaction.run();
        });
    }

    @Test
    void aPatternCoversCachesWithDifferentSerializers() {
        Map<String, RedisCacheConfiguration> text = Map.of(
                "text",
                ONE_COLON.serializeValuesWith(
                        RedisSerializationContext.SerializationPair.fromSerializer(RedisSerializer.string())));
        shop(factory -> ManagerKind.OWN_WRITER.create(factory, text), "lockstep.cache.[*].database=never-older")
                .run(shop -> {
                    Cache cache = Shop.cache(shop, "text");
                    Shop.fill(
                            Shop.cache(shop, "prices"),
                            1,
                            () -> shop.getBean(Shop.Prices.class).of(1));
                    Shop.fill(cache, "k-1", () -> cache.get("k-1", () -> "plain"));
                    assertThat(shop.getBean(Lockstep.class).primary().sync().get("text:~v2:k-1"))
                            .endsWith("=plain");
                    cache.evict("k-*");
                    assertThat(cache.get("k-1")).isNull();
                });
    }

    @Test
    void aDatabaseCacheThatAnotherManagerHidesIsRefused() {
        shop(
                        factory ->
                                new CompositeCacheManager(new ConcurrentMapCacheManager("prices"), renaming(factory)),
                        NEVER_OLDER)
                .run(shop -> assertThat(shop)
                        .getFailure()
                        .hasMessageContainingAll("lockstep.cache.prices", "ConcurrentMapCache"));
    }

    @ParameterizedTest
    @CsvSource({"PLAIN, false", "PLAIN, true", "OWN_WRITER, true"})
    void otherCachesSurviveAnOutageUnlessTheyAreLeftOut(ManagerKind kind, boolean allManagers) {
        shop(factory -> kind.create(factory, Map.of()), "lockstep.caching.all-managers=" + allManagers)
                .run(shop -> {
                    Shop.Prices prices = shop.getBean(Shop.Prices.class);
                    prices.of(1);
                    redis.primary().kill();
                    if (allManagers) {
                        assertThat(List.of(prices.of(1), prices.ofOnce(1), prices.put(1, 11), prices.of(1)))
                                .containsExactly(10, 10, 11, 11);
                    } else {
                        assertThatThrownBy(() -> prices.of(1)).isInstanceOf(DataAccessException.class);
                    }
                });
    }

    /** Spring Boot 4 would write in the background. */
    @Test
    void withReplicaReadsAWriteHasRunWhenItReturns() {
        shop(factory -> RedisCacheManager.builder(factory).build(), "lockstep.view=session")
                .run(shop -> {
                    Cache cache = Shop.cache(shop, "prices");
                    cache.putIfAbsent(1, 10);
                    assertThat(redis.primary().command("EXISTS", "prices::1")).isEqualTo(1L);
                    redis.primary().command("CLIENT", "PAUSE", "200", "WRITE");
                    cache.evict(1);
                    assertThat(redis.primary().command("EXISTS", "prices::1")).isEqualTo(0L);
                });
    }

    @Test
    void aManagerWithoutAWriterIsLeftAlone() {
        shop(
                        factory ->
                                new RedisCacheManager(
                                        RedisCacheWriter.nonLockingRedisCacheWriter(factory),
                                        RedisCacheConfiguration.defaultCacheConfig()) {
                                    @Override
                                    protected RedisCacheWriter getCacheWriter() {
                                        return null; // as a mock does
                                    }
                                },
                        "lockstep.view=session")
                .run(shop -> assertThat(shop).hasNotFailed());
    }

    @ParameterizedTest
    @CsvSource({"false", "true"})
    void anEvictionThatThePrimaryRefusesIsRepeated(boolean afterOutage) {
        shop(factory -> RedisCacheManager.builder(factory).build()).run(shop -> {
            Cache cache = Shop.cache(shop, "prices");
            cache.put(1, 10);
            cache.put(2, 20);
            redis.primary().command("CONFIG", "SET", "min-replicas-to-write", "9");

            if (afterOutage) {
                LocalServer primary = redis.primary();
                primary.pause();
                assertThat(cache.get(1)).isNull();
                cache.evict(1);
                primary.resume();
            } else {
                cache.evict(1);
            }
            await().until(() -> String.valueOf(redis.primary().command("INFO", "errorstats"))
                    .matches("(?s).*NOREPLICAS:count=([3-9]|\\d\\d).*"));
            assertThat(cache.get(1)).isNull();
            assertThat(cache.get(2, Integer.class)).isEqualTo(20);
            assertThat(cache.get(3, () -> 30)).isEqualTo(30);

            redis.primary().command("CONFIG", "SET", "min-replicas-to-write", "0");
            await().untilAsserted(() ->
                    assertThat(redis.primary().command("KEYS", "prices::*")).isEqualTo(List.of("prices::2")));
        });
    }

    @Test
    void aRefusedReadWithTimeToIdleIsAMiss() {
        RedisCacheConfiguration idle = RedisCacheConfiguration.defaultCacheConfig()
                .entryTtl(Duration.ofHours(1))
                .enableTimeToIdle();
        shop(factory -> RedisCacheManager.builder(factory).cacheDefaults(idle).build())
                .run(shop -> {
                    redis.primary().command("CONFIG", "SET", "min-replicas-to-write", "9");
                    assertThat(shop.getBean(Shop.Prices.class).of(1)).isEqualTo(10);
                });
    }

    @Test
    void anEvictionWithoutATransactionOutlastsAnOutage() {
        shop(OwnManagersIT::renaming, NEVER_OLDER).run(shop -> {
            Shop.Prices prices = shop.getBean(Shop.Prices.class);
            Cache cache = Shop.cache(shop, "prices");
            Shop.fill(cache, 1, () -> prices.of(1));
            LocalServer primary = redis.primary();
            primary.pause();
            prices.changeWithoutTransaction(1, 11);
            primary.resume();
            Shop.fill(cache, 1, () -> assertThat(prices.of(1)).isEqualTo(11));
        });
    }
}
