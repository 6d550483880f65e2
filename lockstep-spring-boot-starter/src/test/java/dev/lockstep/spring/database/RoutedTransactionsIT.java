package dev.lockstep.spring.database;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;
import static org.awaitility.Awaitility.await;

import com.alibaba.druid.pool.DruidDataSource;
import com.baomidou.dynamic.datasource.DynamicRoutingDataSource;
import com.baomidou.dynamic.datasource.toolkit.DynamicDataSourceContextHolder;
import com.baomidou.dynamic.datasource.tx.ConnectionFactory;
import com.baomidou.dynamic.datasource.tx.LocalTxUtil;
import com.baomidou.dynamic.datasource.tx.TransactionContext;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.internal.log.LogLines;
import dev.lockstep.readthrough.ReadThrough;
import dev.lockstep.readthrough.TestDatabase;
import dev.lockstep.spring.internal.database.jdbc.DelayedCommit;
import dev.lockstep.spring.internal.database.load.PendingLoad;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import javax.sql.DataSource;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Qualifier;
import org.springframework.cache.Cache;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Primary;
import org.springframework.dao.DataAccessException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.LazyConnectionDataSourceProxy;
import org.springframework.jdbc.datasource.lookup.AbstractRoutingDataSource;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.support.TransactionTemplate;

/** Database caches over Druid's pools, behind dynamic-datasource and Spring's own router. */
@Tag("long")
@Execution(ExecutionMode.SAME_THREAD)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class RoutedTransactionsIT {

    private LocalDeployment redis;
    private ConfigurableApplicationContext shop;
    private Shop.Prices prices;
    private JdbcTemplate jdbc;
    private Cache cache;

    static DruidDataSource pool(String url) {
        DruidDataSource pool = new DruidDataSource();
        pool.setUrl(url);
        pool.setValidationQuery("select 1");
        return pool;
    }

    static String h2() {
        String url = "jdbc:h2:mem:" + UUID.randomUUID() + ";DB_CLOSE_DELAY=-1;USER=sa";
        TestDatabase.runAt(
                url,
                "create table product (id int primary key, price int)",
                "insert into product select x, 0 from system_range(1, 100)");
        return url;
    }

    @Configuration(proxyBeanMethods = false)
    static class Dynamic {
        @Bean
        @Primary
        DynamicRoutingDataSource router() {
            return new DynamicRoutingDataSource(List.of(
                    () -> Map.of("master", pool(Shop.database()), "second", pool(Shop.database()), "h2", pool(h2()))));
        }

        @Bean
        DruidDataSource archivePool() {
            return pool(h2());
        }

        @Bean
        Archive archive(@Qualifier("archivePool") DataSource pool) {
            return new Archive(new JdbcTemplate(pool));
        }
    }

    record Archive(JdbcTemplate jdbc) {}

    @BeforeAll
    void start() {
        redis = LocalRedis.standalone().start();
        shop = Shop.start(
                redis,
                "",
                Dynamic.class,
                "spring.autoconfigure.exclude=" + Shop.JPA,
                "lockstep.database.create-tables=true",
                "lockstep.cache.prices.database=never-older",
                "lockstep.cache.soon.database=soon-equal",
                "lockstep.cache.near.database=never-older",
                "lockstep.near-cache.near.entries=100",
                "lockstep.cache.checked.database=never-older",
                "lockstep.cache.checked.strict=true");
        prices = shop.getBean(Shop.Prices.class);
        jdbc = shop.getBean(JdbcTemplate.class);
        cache = Shop.cache(shop, "prices");
        Shop.fill(cache, 100, () -> prices.of(100));
    }

    @AfterAll
    void stop() {
        shop.close();
        redis.close();
    }

    /** What the interceptor of @DSTransactional does. */
    private static void inRouterTransaction(boolean commits, Runnable work) throws Exception {
        String id = LocalTxUtil.startTransaction();
        try {
            work.run();
        } finally {
            if (commits) {
                LocalTxUtil.commit(id);
            } else {
                LocalTxUtil.rollback(id);
            }
        }
    }

    private static void on(String dataSource, Runnable work) {
        DynamicDataSourceContextHolder.push(dataSource);
        try {
            work.run();
        } finally {
            DynamicDataSourceContextHolder.poll();
        }
    }

    private void update(int id) {
        jdbc.update("update product set price = 1 where id = ?", id);
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2, 3, 4})
    void aReaderBeforeTheCommitLeavesNoOldValue(int id) throws Exception {
        Shop.fill(cache, id, () -> prices.of(id));
        inRouterTransaction(true, () -> {
            switch (id) {
                case 1 -> prices.changeWithoutTransaction(id, 1);
                case 2 -> prices.change(id, 1);
                case 3 -> {
                    prices.forget(id);
                    update(id);
                }
                default ->
                    shop.getBean(TransactionTemplate.class).executeWithoutResult(status -> {
                        prices.change(id, 1);
                        status.setRollbackOnly(); // which the router ignores
                    });
            }
            assertThat(Shop.elsewhere(() -> prices.of(id))).isEqualTo(10 * id);
            assertThat(prices.of(id)).isEqualTo(1);
        });
        assertThat(prices.of(id)).isEqualTo(1);
        Shop.fill(cache, id, () -> prices.of(id));
    }

    @Test
    void aLoadAfterAWriteIsNotCached() throws Exception {
        inRouterTransaction(false, () -> {
            update(5);
            assertThat(prices.of(5)).isEqualTo(1);
            assertThat(shop.getBean(TransactionTemplate.class).<Integer>execute(status -> prices.of(5)))
                    .isEqualTo(1);
            assertThat(cache.get(
                            5,
                            () -> shop.getBean(TransactionTemplate.class)
                                    .<Integer>execute(status -> prices.loadDirectly(5))))
                    .isEqualTo(1);
        });
        assertThat(prices.of(5)).isEqualTo(50);
    }

    @Test
    void aLoadThatBeginsItsTransactionIsCachedUnlessItWrites() throws Exception {
        inRouterTransaction(true, () -> prices.of(20));
        shop.getBean(TransactionTemplate.class).execute(status -> prices.of(21));
        assertThat(cache.get(20, Integer.class)).isEqualTo(200);
        assertThat(cache.get(21, Integer.class)).isEqualTo(210);

        Supplier<Integer> writingLoad = () -> {
            update(22);
            return prices.loadDirectly(22);
        };
        inRouterTransaction(false, () -> cache.get(22, writingLoad::get));
        shop.getBean(TransactionTemplate.class).executeWithoutResult(status -> {
            cache.get(22, writingLoad::get);
            status.setRollbackOnly();
        });
        shop.getBean(TransactionTemplate.class).executeWithoutResult(status -> {
            cache.retrieve(22, () -> CompletableFuture.completedFuture(writingLoad.get()))
                    .join();
            status.setRollbackOnly();
        });
        assertThat(prices.of(22)).isEqualTo(220);
    }

    @Test
    void theSnapshotOfAFailedStatementCountsAsOld() {
        assumeThat(Shop.ON_MYSQL).as("a transaction that survives an error").isTrue();
        shop.getBean(TransactionTemplate.class).executeWithoutResult(status -> {
            assertThatThrownBy(() -> jdbc.execute("select (select price from product)"))
                    .isInstanceOf(DataAccessException.class);
            Shop.elsewhere(() -> prices.put(23, 1));
            assertThat(prices.of(23)).isEqualTo(230);
        });
        assertThat(prices.of(23)).isEqualTo(1);
    }

    @Test
    void theCommitWaitsForTheNearCachesInsteadOfEachEviction() throws Exception {
        Cache near = Shop.cache(shop, "near");
        Supplier<Integer> read = () -> near.get(24, () -> prices.loadDirectly(24));
        await().until(() -> read.get() == 240
                && ((ReadThrough<?, ?>) near.getNativeCache()).stats().nearHits() > 0);
        inRouterTransaction(true, () -> {
            update(24);
            near.evict(24);
            assertThat(read.get()).isEqualTo(1);
            on("second", () -> update(24));
            for (String pool : List.of("master", "second")) {
                assertThat(DelayedCommit.install(ConnectionFactory.getConnection(TransactionContext.getXID(), pool)))
                        .hasFieldOrPropertyWithValue("delayNanos", 50_000_000L);
            }
        });
        assertThat(Shop.elsewhere(read)).isEqualTo(1);
    }

    @Test
    void aLoadInAnOldSnapshotIsNotCached() throws Exception {
        inRouterTransaction(true, () -> {
            if (!Shop.ON_MYSQL) {
                jdbc.execute("set transaction isolation level repeatable read");
            }
            prices.loadDirectly(6);
            Shop.elsewhere(() -> prices.put(6, 1));
            assertThat(prices.of(6)).isEqualTo(60);
        });
        assertThat(prices.of(6)).isEqualTo(1);
    }

    @Test
    void aSoonEqualCacheEvictsAgainAfterTheCommit() throws Exception {
        Cache soon = Shop.cache(shop, "soon");
        inRouterTransaction(true, () -> {
            update(7);
            soon.evict(7);
            Shop.fill(soon, 7, () -> Shop.elsewhere(() -> soon.get(7, () -> prices.loadDirectly(7))));
        });
        await().until(() -> soon.get(7) == null);
    }

    @Test
    void aLoadOnAnotherDatabaseIsNotCached() {
        on(
                "h2",
                () -> assertThat(List.of(prices.of(8), prices.ofInTransaction(8)))
                        .containsOnly(0));
        assertThat(cache.get(8, () -> shop.getBean(Archive.class).jdbc().queryForObject("select 0", Integer.class)))
                .isZero();
        assertThat(prices.of(8)).isEqualTo(80);
    }

    /** The schemas of a MySQL server share the locks. The databases of a PostgreSQL server do not. */
    @Test
    void aSecondSchemaIsCachedOnlyWhereTheLocksCoverIt() {
        Cache checked = Shop.cache(shop, "checked");
        on("second", () -> {
            checked.get(9, () -> prices.loadDirectly(9));
            shop.getBean(TransactionTemplate.class).execute(status -> checked.get(9, () -> prices.loadDirectly(9)));
            prices.of(9);
            assertThat(cache.get(9) != null).isEqualTo(Shop.ON_MYSQL);
            assertThat(checked.get(9)).isNull();
            prices.change(9, 1);
            assertThat(prices.of(9)).isEqualTo(1);
        });
    }

    @Test
    void aTransactionOnAnotherDatabaseCommitsAndEvicts() throws Exception {
        Shop.fill(cache, 10, () -> prices.of(10));
        on("h2", () -> prices.change(10, 1));
        assertThat(cache.get(10)).isNull();
        inRouterTransaction(true, () -> {
            on("h2", () -> prices.changeWithoutTransaction(10, 2));
            Shop.fill(cache, 10, () -> Shop.elsewhere(() -> prices.of(10)));
        });
        await().until(() -> cache.get(10) == null);
    }

    @Test
    void anUnseenLoadWarnsOnceAndIsCachedUnlessStrict() {
        Cache checked = Shop.cache(shop, "checked");
        try (LogLines log = new LogLines(PendingLoad.class.getName())) {
            assertThat(checked.get(11, () -> 1)).isEqualTo(1);
            assertThat(checked.get(11, () -> 2)).isEqualTo(2);
            assertThat(log.lines())
                    .filteredOn(line -> line.contains("lockstep.cache.checked.strict=true"))
                    .hasSize(1);
        }
        Shop.fill(checked, 11, () -> checked.get(11, () -> prices.loadDirectly(11)));
        Shop.fill(cache, 11, () -> cache.get(11, () -> 1));
        Shop.fill(cache, 12, () -> prices.later(12).join());
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aLazyProxyOrAPoolWithoutAutocommitHidesNoTransaction(boolean lazy) throws Exception {
        try (DruidDataSource pool = pool(Shop.database())) {
            pool.setDefaultAutoCommit(lazy);
            DynamicRoutingDataSource router = new DynamicRoutingDataSource(List.of());
            router.addDataSource("master", pool);
            try (ConfigurableApplicationContext other = Shop.start(
                    redis,
                    lazy ? new LazyConnectionDataSourceProxy(router) : router,
                    Shop.class,
                    "spring.cache.redis.key-prefix=" + lazy + ":",
                    "lockstep.database.create-tables=true",
                    "lockstep.cache.prices.database=never-older")) {
                Shop.Prices service = other.getBean(Shop.Prices.class);
                Shop.fill(Shop.cache(other, "prices"), 1, () -> service.of(1));
                inRouterTransaction(true, () -> {
                    service.changeWithoutTransaction(1, 1);
                    assertThat(Shop.elsewhere(() -> service.of(1))).isEqualTo(10);
                });
                inRouterTransaction(false, () -> {
                    other.getBean(JdbcTemplate.class).update("update product set price = 1 where id = 2");
                    assertThat(service.of(2)).isEqualTo(1);
                });
                assertThat(List.of(service.of(1), service.of(2))).containsExactly(1, 20);
            }
        }
    }

    @Configuration(proxyBeanMethods = false)
    static class SpringRouter {
        @Bean
        DruidDataSource master() {
            return pool(Shop.database());
        }

        @Bean
        @Primary
        DataSource router(@Qualifier("master") DataSource master) {
            AbstractRoutingDataSource router = new AbstractRoutingDataSource() {
                @Override
                protected Object determineCurrentLookupKey() {
                    return "master";
                }
            };
            router.setTargetDataSources(Map.of("master", master));
            return router;
        }
    }

    @Test
    void aCacheThatNamesThePoolSeesTheTransactionsOfItsRouter() {
        try (ConfigurableApplicationContext routed = Shop.start(
                redis,
                "",
                SpringRouter.class,
                "spring.autoconfigure.exclude=" + Shop.JPA,
                "spring.cache.redis.key-prefix=routed:",
                "lockstep.database.create-tables=true",
                "lockstep.cache.prices.database=never-older",
                "lockstep.cache.prices.data-source=master")) {
            Shop.Prices behind = routed.getBean(Shop.Prices.class);
            Shop.fill(Shop.cache(routed, "prices"), 2, () -> behind.ofInTransaction(2));
            TransactionTemplate snapshot = routed.getBean(TransactionTemplate.class);
            snapshot.setIsolationLevel(TransactionDefinition.ISOLATION_REPEATABLE_READ);
            snapshot.executeWithoutResult(status -> {
                behind.loadDirectly(1);
                Shop.elsewhere(() -> behind.put(1, 1));
                assertThat(behind.of(1)).isEqualTo(10);
            });
            assertThat(behind.of(1)).isEqualTo(1);
        }
    }
}
