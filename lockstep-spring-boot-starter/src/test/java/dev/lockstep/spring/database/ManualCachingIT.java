package dev.lockstep.spring.database;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.readthrough.ReadThrough;
import dev.lockstep.readthrough.ReadThroughStats;
import dev.lockstep.spring.internal.database.load.ManualLoad;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.data.redis.core.RedisTemplate;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.support.TransactionTemplate;

/** Code that calls {@code Cache.get}, loads, and calls {@code Cache.put}. */
@Tag("long")
@Execution(ExecutionMode.SAME_THREAD)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class ManualCachingIT {

    private LocalDeployment redis;
    private ConfigurableApplicationContext shop;
    private Shop.Prices prices;
    private JdbcTemplate jdbc;
    private Cache cache;

    @BeforeAll
    void start() {
        redis = LocalRedis.standalone().start();
        shop = Shop.start(
                redis,
                Shop.database(),
                Shop.class,
                "lockstep.database.create-tables=true",
                "lockstep.cache.prices.database=never-older",
                "lockstep.cache.prices.fill-on-put=true",
                "lockstep.cache.preparing.database=prepare",
                "lockstep.cache.preparing.fill-on-put=true",
                "lockstep.cache.remote.database=never-older",
                "lockstep.cache.remote.fill-on-put=any-load",
                "lockstep.cache.unset.database=never-older");
        prices = shop.getBean(Shop.Prices.class);
        jdbc = shop.getBean(JdbcTemplate.class);
        cache = Shop.cache(shop, "prices");
        Shop.fill(cache, 100, () -> read(cache, 100));
    }

    @AfterAll
    void stop() {
        shop.close();
        redis.close();
    }

    private int read(Cache from, int id) {
        Integer price = from.get(id, Integer.class);
        if (price == null) {
            price = prices.loadDirectly(id);
            from.put(id, price);
        }
        return price;
    }

    @ParameterizedTest
    @CsvSource({"prices, 1", "preparing, 1", "unset, 5"})
    void aPutAfterALoadFillsWithTheProperty(String name, int loads) {
        int before = prices.loads();
        for (int i = 0; i < 5; i++) {
            assertThat(read(Shop.cache(shop, name), 1)).isEqualTo(10);
        }
        assertThat(prices.loads() - before).isEqualTo(loads);
    }

    @Test
    void aMissWithoutThePropertyCountsAsUnfilled() {
        Cache unset = Shop.cache(shop, "unset");
        assertOneUnfilledLoad(unset, () -> read(unset, 1));
    }

    @Test
    void aMissInATransactionWithASnapshotCountsAsUnfilled() {
        TransactionTemplate transaction = new TransactionTemplate(shop.getBean(PlatformTransactionManager.class));
        transaction.setIsolationLevel(TransactionDefinition.ISOLATION_REPEATABLE_READ);
        assertOneUnfilledLoad(
                cache,
                () -> transaction.executeWithoutResult(status -> {
                    load(1);
                    cache.get("uncached", () -> load(1));
                }));
    }

    private static void assertOneUnfilledLoad(Cache cache, Runnable read) {
        ReadThrough<?, ?> values = (ReadThrough<?, ?>) cache.getNativeCache();
        ReadThroughStats before = values.stats();
        read.run();
        assertThat(values.stats().loads() - before.loads()).isOne();
        assertThat(values.stats().unfilled() - before.unfilled()).isOne();
    }

    @Test
    @SuppressWarnings("unchecked")
    void theRecipeOfTheGuideWorksBeforeAndAfter() {
        before(shop.getBean("redisTemplate", RedisTemplate.class), 11);
        after(shop.getBean(CacheManager.class), 11);
        after(shop.getBean(CacheManager.class), 11);
        assertThat(read(cache, 11)).isEqualTo(113);
    }

    private void before(RedisTemplate<String, Integer> redis, int id) {
        // [readme]
        Integer price = redis.opsForValue().get("price:" + id);
        if (price == null) {
            price = load(id);
            redis.opsForValue().set("price:" + id, price);
        }
        update(id, price + 1);
        redis.delete("price:" + id);
        // [/readme]
    }

    private void after(CacheManager cacheManager, int id) {
        // [readme]
        Cache prices = cacheManager.getCache("prices");
        Integer price = prices.get(id, () -> load(id));
        update(id, price + 1);
        prices.evict(id);
        // [/readme]
    }

    private Integer load(int id) {
        return prices.loadDirectly(id);
    }

    private void update(int id, int price) {
        jdbc.update("update product set price = ? where id = ?", price, id);
    }

    @ParameterizedTest
    @CsvSource({"remote, 13, false, 130", "remote, 14, true,", "prices, 13, false,"})
    void aValueFromAnotherServiceIsStoredWithAnyLoadUnlessEvicted(
            String name, int id, boolean evicted, Integer stored) {
        Cache named = Shop.cache(shop, name);
        assertThat(named.get(id)).isNull();
        Integer price = Shop.elsewhere(() -> load(id));
        if (evicted) {
            Shop.elsewhere(() -> named.evictIfPresent(id));
        }
        named.putIfAbsent(id, price);
        assertThat(named.get(id, Integer.class)).isEqualTo(stored);
    }

    @Test
    void aWriterBetweenLoadAndPutWins() {
        assertThat(cache.get(2)).isNull();
        int old = prices.loadDirectly(2);
        Shop.elsewhere(() -> prices.put(2, 1));
        cache.put(2, old);
        assertThat(read(cache, 2)).isEqualTo(1);
    }

    @ParameterizedTest
    @ValueSource(ints = {3, 4, 5, 6})
    void aPutWithoutACleanLoadStoresNothing(int id) {
        assertThat(cache.get(id)).isNull();
        if (id != 3) {
            prices.loadDirectly(id);
        }
        switch (id) {
            case 4 -> jdbc.update("update product set price = price where id = ?", id);
            case 5 -> jdbc.execute("update product set price = price where id = 5");
            case 6 -> assertThat(cache.get(id)).isNull(); // the load is older than this miss
            default -> {}
        }
        cache.put(id, -1);
        assertThat(read(cache, id)).isEqualTo(10 * id);
    }

    @Test
    void aPutBeforeTheUpdateOfItsTransactionStoresNothing() {
        assertThat(cache.get(12)).isNull();
        shop.getBean(TransactionTemplate.class).executeWithoutResult(status -> {
            cache.put(12, load(12) + 1);
            status.setRollbackOnly();
        });
        assertThat(read(cache, 12)).isEqualTo(120);
    }

    @Test
    void aPutInATransactionThatHasWrittenStoresNothing() {
        shop.getBean(TransactionTemplate.class).executeWithoutResult(status -> {
            jdbc.update("update product set price = 1 where id = 7");
            assertThat(read(cache, 7)).isEqualTo(1);
            status.setRollbackOnly();
        });
        assertThat(read(cache, 7)).isEqualTo(70);
    }

    @ParameterizedTest
    @CsvSource({"8, false", "9, true"})
    void aReaderWithoutTheClaimEvictsOnlyAnotherValue(int id, boolean updates) throws Exception {
        ExecutorService other = Executors.newSingleThreadExecutor();
        try {
            assertThat(cache.get(id)).isNull();
            int first = prices.loadDirectly(id);
            int second = other.submit(() -> {
                        jdbc.update("update product set price = 1 where id = ? and ?", id, updates);
                        assertThat(cache.get(id)).isNull();
                        return prices.loadDirectly(id);
                    })
                    .get();
            cache.put(id, first);
            other.submit(() -> cache.put(id, second)).get();
            assertThat(cache.get(id, Integer.class)).isEqualTo(updates ? null : first);
        } finally {
            other.shutdown();
        }
    }

    @Test
    void aMissWithoutAPutGivesItsClaimBack() {
        var commands = shop.getBean(Lockstep.class).primary().sync();
        assertThat(cache.get(10)).isNull();
        assertThat(commands.exists("prices:~v2:10")).isOne();
        await().until(() -> commands.exists("prices:~v2:10") == 0);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "/* hint */ (SELECT update_time, deleted from t); | true",
                "with a as (select 1) select * from a | true",
                "with a as (delete from t returning id) select * from a | false",
                "select 1; truncate t | false",
                "replace t values (1) | false",
                "{call refresh()} | false"
            })
    void onlyQueriesCountAsLoads(String sql, boolean isQuery) {
        assertThat(ManualLoad.isQuery(sql)).isEqualTo(isQuery);
    }
}
