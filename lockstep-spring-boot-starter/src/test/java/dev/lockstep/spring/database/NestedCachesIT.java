package dev.lockstep.spring.database;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntSupplier;
import java.util.function.IntUnaryOperator;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.cache.Cache;
import org.springframework.cache.annotation.CacheEvict;
import org.springframework.cache.annotation.CachePut;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.cache.annotation.Caching;
import org.springframework.cache.concurrent.ConcurrentMapCacheManager;
import org.springframework.cache.interceptor.CacheResolver;
import org.springframework.cache.interceptor.SimpleCacheResolver;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.support.TransactionTemplate;

/** A load of the database cache {@code prices} calls other cached methods. */
@Execution(ExecutionMode.SAME_THREAD)
@Tag("long")
class NestedCachesIT {

    static class Inner {
        private final JdbcTemplate jdbc;
        private final AtomicInteger remoteCalls = new AtomicInteger();

        Inner(JdbcTemplate jdbc) {
            this.jdbc = jdbc;
        }

        @Bean
        static CacheResolver inMemory() {
            return new SimpleCacheResolver(new ConcurrentMapCacheManager());
        }

        public int query(int id) {
            return id < 0 ? 0 : jdbc.queryForObject("select price from product where id = ?", Integer.class, id);
        }

        @Cacheable("database")
        public int database(int id) {
            return query(id);
        }

        @Cacheable(cacheNames = "database", sync = true)
        public int synchronizedDatabase(int id) {
            return query(id);
        }

        @Cacheable("redis")
        public int redis(int id) {
            return query(id);
        }

        @Cacheable(cacheNames = "memory", cacheResolver = "inMemory")
        public int memory(int id) {
            return query(id);
        }

        @Cacheable("unobserved")
        public int unobserved(int id) {
            return query(id);
        }

        @Caching(cacheable = @Cacheable("redis"), evict = @CacheEvict("other"))
        public int evicting(int id) {
            return query(id);
        }

        @Cacheable("rates")
        public int remote(String currency) {
            if (remoteCalls.incrementAndGet() > 1) {
                throw new IllegalStateException("The service is down");
            }
            return 1;
        }

        @Cacheable(cacheNames = "tree", key = "#depth")
        public long ordinaryTree(int depth, Inner self, AtomicInteger runs) {
            runs.addAndGet(query(100) / 1000);
            return depth < 2 ? 1 : self.ordinaryTree(depth - 1, self, runs) + self.ordinaryTree(depth - 2, self, runs);
        }

        @Cacheable(cacheNames = "database", key = "'tree' + #depth")
        public long databaseTree(int depth, Inner self, AtomicInteger runs) {
            runs.addAndGet(query(100) / 1000);
            return depth < 2 ? 1 : self.databaseTree(depth - 1, self, runs) + self.databaseTree(depth - 2, self, runs);
        }

        public int remoteCalls() {
            return remoteCalls.get();
        }
    }

    /** Its cache is its only store. */
    static class Flags {
        private final AtomicInteger reads = new AtomicInteger();

        @Cacheable("flags")
        public int get(String name) {
            return -reads.incrementAndGet();
        }

        @CachePut("flags")
        public int set(String name) {
            return 1;
        }

        public int reads() {
            return reads.get();
        }
    }

    private static final AtomicInteger IDS = new AtomicInteger();

    private static LocalDeployment redis;
    private static ConfigurableApplicationContext shop;
    private static Inner inner;
    private static Cache outer;

    @BeforeAll
    static void start() {
        redis = LocalRedis.standalone().start();
        shop = Shop.start(
                redis,
                Shop.database(),
                Shop.class,
                "spring.main.sources=" + Inner.class.getName() + "," + Flags.class.getName(),
                "lockstep.database.create-tables=true",
                "lockstep.cache.prices.database=never-older",
                "lockstep.cache.database.database=never-older");
        inner = shop.getBean(Inner.class);
        outer = Shop.cache(shop, "prices");
        Shop.fill(outer, 100, () -> shop.getBean(Shop.Prices.class).of(100));
    }

    @AfterAll
    static void stop() {
        shop.close();
        redis.close();
    }

    private static int load(int id, IntSupplier body) {
        try {
            return shop.getBean(Shop.Prices.class).after(id, body::getAsInt);
        } catch (Exception e) {
            throw new AssertionError(e);
        }
    }

    /** Leaves the inner cache with an old value, as it has between a commit and its own eviction. */
    private static int outdate(IntUnaryOperator read) {
        int id = IDS.incrementAndGet();
        await().pollInSameThread().until(() -> {
            int cached = read.applyAsInt(id);
            shop.getBean(JdbcTemplate.class).update("update product set price = price + 1 where id = ?", id);
            return read.applyAsInt(id) == cached;
        });
        return id;
    }

    @ParameterizedTest
    @ValueSource(strings = {"database", "synchronized", "redis", "memory", "loader"})
    void theOuterCacheGetsNoOldValueFromAnInnerOne(String kind) {
        Cache database = Shop.cache(shop, "database");
        IntUnaryOperator read = switch (kind) {
            case "database" -> inner::database;
            case "synchronized" -> inner::synchronizedDatabase;
            case "redis" -> inner::redis;
            case "memory" -> inner::memory;
            default -> id -> database.get(id, () -> inner.query(id));
        };
        int id = outdate(read);
        load(-id, () -> read.applyAsInt(-1)); // a branch without a query says nothing about other arguments

        Shop.fill(
                outer, id, () -> assertThat(load(id, () -> read.applyAsInt(id))).isEqualTo(inner.query(id)));

        assertThat(outer.get(id, Integer.class)).isEqualTo(inner.query(id));
    }

    @Test
    void aMethodWhoseCacheCannotBeSkippedKeepsTheValueFromBeingStored() {
        int id = outdate(inner::evicting);

        load(id, () -> inner.evicting(id));

        assertThat(outer.get(id)).isNull();
    }

    @Test
    void aCallThatMakesNoQueryKeepsItsCache() {
        assertThat(inner.remote("EUR")).isOne();

        for (int i = 0; i < 5; i++) {
            int id = IDS.incrementAndGet();
            Shop.fill(outer, id, () -> load(id, () -> inner.query(id) * inner.remote("EUR")));
            assertThat(outer.get(id, Integer.class)).isEqualTo(10 * id);
        }

        assertThat(inner.remoteCalls()).as("its own miss, and one probe").isEqualTo(2);
    }

    @Test
    void aBeanWithoutADatabaseAlwaysUsesItsCache() {
        Flags flags = shop.getBean(Flags.class);
        flags.set("sale");
        int id = IDS.incrementAndGet();

        int loaded = shop.getBean(TransactionTemplate.class)
                .execute(status -> load(id, () -> inner.query(id) * flags.get("sale")));

        assertThat(loaded).isEqualTo(10 * id);
        assertThat(flags.reads()).isZero();
    }

    @Test
    void aHitThatCannotBeJudgedIsReturnedButNotStored() {
        int id = outdate(inner::unobserved);

        int loaded = shop.getBean(TransactionTemplate.class).execute(status -> load(id, () -> inner.unobserved(id)));

        assertThat(loaded).isEqualTo(inner.unobserved(id));
        assertThat(outer.get(id)).isNull();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aRecursionLoadsEachKeyOnlyAFewTimes(boolean database) {
        AtomicInteger runs = new AtomicInteger();

        int loaded = load(IDS.incrementAndGet(), () ->
                (int) (database ? inner.databaseTree(20, inner, runs) : inner.ordinaryTree(20, inner, runs)));

        assertThat(loaded).isEqualTo(10_946);
        assertThat(runs).hasValueBetween(21, 100);
    }
}
