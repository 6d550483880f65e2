package dev.lockstep.spring.database;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;
import static org.awaitility.Awaitility.await;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import com.zaxxer.hikari.HikariDataSource;
import com.zaxxer.hikari.pool.ProxyConnection;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.internal.log.LogLines;
import dev.lockstep.readthrough.ReadThrough;
import java.sql.Connection;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import javax.sql.DataSource;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.slf4j.LoggerFactory;
import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.dao.DataAccessException;
import org.springframework.dao.DataAccessResourceFailureException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DataSourceUtils;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/** What the annotations do for a cache that is never older than the database. */
@Execution(ExecutionMode.SAME_THREAD)
class DatabaseCacheIT {

    private static final AtomicInteger PRODUCTS = new AtomicInteger();

    private static LocalDeployment redis;
    private static ConfigurableApplicationContext shop;
    private static Shop.Prices prices;

    /** A product that no other test has asked for. */
    private int id;

    private int loads;

    @BeforeAll
    static void start() {
        redis = LocalRedis.standalone().start();
        String database = Shop.database();
        shop = Shop.start(
                redis,
                database,
                Shop.class,
                "lockstep.cache.prices.database=never-older",
                "lockstep.database.create-tables=true");
        prices = shop.getBean(Shop.Prices.class);
    }

    @AfterAll
    static void stop() {
        shop.close();
        redis.close();
    }

    @BeforeEach
    void next() {
        id = PRODUCTS.incrementAndGet();
        loads = prices.loads();
    }

    private int loadsSince() {
        return prices.loads() - loads;
    }

    /** What another request gets, on a thread of its own. */
    private static Integer elsewhere(Callable<Integer> read) {
        try {
            return CompletableFuture.supplyAsync(() -> {
                        try {
                            return read.call();
                        } catch (Exception e) {
                            throw new IllegalStateException(e);
                        }
                    })
                    .get(30, TimeUnit.SECONDS);
        } catch (Exception e) {
            throw new IllegalStateException(e);
        }
    }

    private static TransactionTemplate transaction(int isolation, int propagation) {
        TransactionTemplate template = new TransactionTemplate(shop.getBean(PlatformTransactionManager.class));
        template.setIsolationLevel(isolation);
        template.setPropagationBehavior(propagation);
        return template;
    }

    private static TransactionTemplate transaction() {
        return transaction(TransactionDefinition.ISOLATION_DEFAULT, TransactionDefinition.PROPAGATION_REQUIRED);
    }

    private static void set(int id, int price) {
        shop.getBean(JdbcTemplate.class).update("update product set price = ? where id = ?", price, id);
    }

    private static boolean isKept(int id) {
        return shop.getBean(CacheManager.class).getCache("prices").get(id) != null;
    }

    private static long changesTold() {
        return ((ReadThrough<?, ?>)
                        shop.getBean(CacheManager.class).getCache("prices").getNativeCache())
                .stats()
                .changes();
    }

    @Test
    void aLoadThatAllowsDirtyReadsIsNotKept() throws Exception {
        TransactionTemplate load = new TransactionTemplate(shop.getBean(PlatformTransactionManager.class));
        load.setIsolationLevel(TransactionDefinition.ISOLATION_READ_UNCOMMITTED);
        prices.after(id, () -> load.execute(status -> -prices.loadDirectly(id)));

        load.setIsolationLevel(TransactionDefinition.ISOLATION_READ_COMMITTED);
        assertThat(prices.after(id, () -> load.execute(status -> prices.loadDirectly(id))))
                .isPositive();
        assertThat(prices.after(id, () -> 0)).isPositive();
    }

    @Test
    void aValueIsLoadedOnceAndAgainAfterAChange() {
        assertThat(prices.of(id)).isEqualTo(10 * id);
        assertThat(prices.of(id)).isEqualTo(10 * id);
        assertThat(loadsSince()).isEqualTo(1);
        prices.change(id, 1);
        assertThat(prices.of(id)).isEqualTo(1);
        assertThat(loadsSince()).isEqualTo(2);
        prices.changeEarly(id, 2);
        assertThat(prices.of(id)).isEqualTo(2);
        prices.raiseAll();
        assertThat(prices.of(id)).isEqualTo(3);
    }

    @Test
    void everyKindOfMethodFillsTheCache() throws Exception {
        List<Callable<Integer>> kinds = List.of(
                () -> prices.of(id),
                () -> transaction().execute(status -> prices.of(id)),
                () -> prices.ofInTransaction(id),
                () -> prices.ofOnce(id),
                () -> prices.later(id).get(10, TimeUnit.SECONDS),
                () -> prices.laterOnce(id).get(10, TimeUnit.SECONDS));
        for (int kind = 0; kind < kinds.size(); kind++) {
            prices.change(id, 1000 + kind);
            loads = prices.loads();
            assertThat(kinds.get(kind).call()).as("kind %s", kind).isEqualTo(1000 + kind);
            for (Callable<Integer> other : kinds) {
                assertThat(other.call()).isEqualTo(1000 + kind);
            }
            assertThat(loadsSince()).as("kind %s", kind).isEqualTo(1);
        }
    }

    @Test
    void watchingConnectionsLeavesThePoolAndItsTransactionsAsTheyAre() throws Exception {
        HikariDataSource pool = shop.getBean(HikariDataSource.class);
        DataSource watched = shop.getBean(DataSourceTransactionManager.class).getDataSource();
        assertThat(pool).isExactlyInstanceOf(HikariDataSource.class);
        assertThat(((HikariDataSource) watched).getPoolName()).isEqualTo(pool.getPoolName());
        assertThat(watched.unwrap(HikariDataSource.class)).isSameAs(pool);
        transaction().executeWithoutResult(status -> {
            new JdbcTemplate(pool).update("update product set price = 1 where id = ?", id);
            assertThat(prices.loadDirectly(id)).isEqualTo(1);
            status.setRollbackOnly();
        });
        int held = pool.getHikariPoolMXBean().getActiveConnections();
        prices.after(id, () -> {
            assertThat(prices.loadDirectly(id)).isNotEqualTo(1);
            assertThat(pool.getHikariPoolMXBean().getActiveConnections()).isEqualTo(held);
            return 0;
        });
    }

    @Test
    void springBootsTemplateLogsItsStatementsUnderSpringsName() {
        Logger logger = (Logger) LoggerFactory.getLogger(JdbcTemplate.class);
        logger.setLevel(Level.DEBUG);
        try (LogLines log = new LogLines(logger.getName())) {
            shop.getBean(JdbcTemplate.class).execute("select 4711");
            assertThat(log.lines()).anyMatch(line -> line.contains("select 4711"));
        } finally {
            logger.setLevel(null);
        }
    }

    @Test
    void outsideOfALoadConnectionsAreThePoolsOwn() throws Exception {
        HikariDataSource pool = shop.getBean(HikariDataSource.class);
        JdbcTemplate jdbc = shop.getBean(JdbcTemplate.class);
        assertThat(prices.of(id)).isEqualTo(10 * id);

        assertThat(jdbc.getDataSource()).isSameAs(pool);
        jdbc.query(
                connection -> {
                    assertThat(connection).isInstanceOf(ProxyConnection.class);
                    return connection.prepareStatement("select 1");
                },
                row -> {});
        transaction()
                .executeWithoutResult(status ->
                        assertThat(DataSourceUtils.getConnection(pool)).isInstanceOf(ProxyConnection.class));

        Connection connection =
                shop.getBean(DataSourceTransactionManager.class).getDataSource().getConnection();
        Connection physical = connection.unwrap(Connection.class);
        pool.evictConnection(connection);
        await().until(physical::isClosed);

        Shop.cache(shop, "prices").get(-id, () -> 1);
        assertThat(isKept(-id)).as("a load after the eviction").isTrue();
    }

    @Test
    void itIsKeptThatThereIsNothing() {
        assertThat(prices.of(-id)).isNull();
        assertThat(prices.of(-id)).isNull();
        assertThat(prices.ofOnce(-id)).isNull();
        assertThat(loadsSince()).isEqualTo(1);
    }

    @Test
    void manyWhoWantTheSameLoadItOnce() throws Exception {
        CountDownLatch all = new CountDownLatch(8);
        ExecutorService threads = Executors.newFixedThreadPool(8);
        try {
            List<Future<Integer>> answers = new ArrayList<>();
            for (int i = 0; i < 8; i++) {
                answers.add(threads.submit(() -> {
                    all.countDown();
                    return prices.after(id, () -> {
                        all.await(10, TimeUnit.SECONDS);
                        return 7;
                    });
                }));
            }
            for (Future<Integer> answer : answers) {
                assertThat(answer.get(30, TimeUnit.SECONDS)).isEqualTo(7);
            }
        } finally {
            threads.shutdownNow();
        }
        assertThat(loadsSince()).isEqualTo(1);
    }

    @Test
    void whatIsNotCommittedIsSeenByItsTransactionOnly() {
        prices.of(id);
        long reported = changesTold();
        transaction().executeWithoutResult(status -> {
            assertThat(prices.put(id, 1)).isEqualTo(1);
            prices.change(id + 200, 1);
            assertThat(prices.of(id)).isEqualTo(1);
            assertThat(elsewhere(() -> prices.of(id))).isEqualTo(10 * id);
            prices.change(id, 2);
            assertThat(prices.of(id)).isEqualTo(2);
            assertThat(elsewhere(() -> prices.ofOnce(id))).isEqualTo(10 * id);
            assertThat(changesTold()).isEqualTo(reported);
        });
        assertThat(changesTold()).isEqualTo(reported + 1); // all together
        assertThat(isKept(id)).isFalse();
        assertThat(prices.of(id)).isEqualTo(2);
    }

    @Test
    void aRollbackLeavesNothing() {
        prices.of(id);
        assertThatThrownBy(() -> prices.change(id, 1, () -> {
                    assertThat(prices.of(id + 300)).isNull(); // read by the writer, so not cached
                    throw new IllegalStateException("no");
                }))
                .hasMessage("no");
        assertThat(isKept(id + 300)).isFalse();
        transaction().executeWithoutResult(status -> {
            prices.put(id, 2);
            assertThat(prices.of(id)).isEqualTo(2);
            status.setRollbackOnly();
        });
        assertThat(prices.of(id)).isEqualTo(10 * id);
        assertThat(elsewhere(() -> prices.of(id))).isEqualTo(10 * id);
    }

    @Test
    void whatAMethodLoadedAndTookBackIsNotKept() throws Exception {
        assertThat(prices.after(
                        id,
                        () -> transaction().execute(status -> {
                            set(id, 1);
                            status.setRollbackOnly();
                            return 1;
                        })))
                .isEqualTo(1);
        assertThat(prices.of(id)).isEqualTo(10 * id);
    }

    @Test
    void whatWasLoadedBeforeACommitIsNotKept() throws Exception {
        assertThat(prices.after(id, () -> {
                    int old = prices.loadDirectly(id);
                    elsewhere(() -> {
                        prices.change(id, 1);
                        return 1;
                    });
                    return old;
                }))
                .isEqualTo(10 * id);
        assertThat(prices.of(id)).isEqualTo(1);
    }

    @Test
    void whatAnOldSnapshotShowsIsNotKept() {
        transaction(TransactionDefinition.ISOLATION_REPEATABLE_READ, TransactionDefinition.PROPAGATION_REQUIRED)
                .executeWithoutResult(status -> {
                    prices.loadDirectly(id);
                    elsewhere(() -> {
                        prices.change(id, 1);
                        return 1;
                    });
                    assertThat(prices.of(id)).isEqualTo(10 * id);
                    assertThat(prices.ofOnce(id)).isEqualTo(10 * id);
                    assertThat(elsewhere(() -> prices.of(id))).isEqualTo(1);
                    assertThat(prices.of(id)).isEqualTo(1); // somebody has filled it
                });
        assertThat(prices.of(id)).isEqualTo(1);
    }

    @Test
    void aMethodWithATransactionOfItsOwnFillsTheCacheWithinAnyOther() {
        for (Function<Integer, Integer> apart :
                List.<Function<Integer, Integer>>of(prices::ofApart, prices::ofOnceApart)) {
            transaction(TransactionDefinition.ISOLATION_REPEATABLE_READ, TransactionDefinition.PROPAGATION_REQUIRED)
                    .executeWithoutResult(status -> {
                        prices.loadDirectly(id);
                        set(id + 400, 1);
                        elsewhere(() -> {
                            prices.change(id, 1);
                            return 1;
                        });
                        assertThat(apart.apply(id)).isEqualTo(1);
                        await().until(() -> isKept(id));
                    });
            prices.change(id, 10 * id);
        }
    }

    @Test
    void whatAWriterReadsIsNotKept() {
        transaction().executeWithoutResult(status -> {
            set(id, 1); // which the cache does not hear of
            assertThat(prices.of(id)).isEqualTo(1);
            assertThat(prices.ofInTransaction(id)).isEqualTo(1);
            assertThat(prices.ofOnce(id)).isEqualTo(1);
            status.setRollbackOnly();
        });
        assertThat(prices.of(id)).isEqualTo(10 * id);
    }

    @Test
    void anInnerTransactionTellsOfItsOwnCommit() {
        prices.of(id);
        prices.of(id + 1);
        PRODUCTS.incrementAndGet();
        transaction().executeWithoutResult(outer -> {
            prices.change(id, 1);
            transaction(TransactionDefinition.ISOLATION_DEFAULT, TransactionDefinition.PROPAGATION_REQUIRES_NEW)
                    .executeWithoutResult(inner -> prices.change(id + 1, 2));
            assertThat(elsewhere(() -> prices.of(id + 1))).isEqualTo(2);
            assertThat(elsewhere(() -> prices.of(id))).isEqualTo(10 * id);
        });
        assertThat(prices.of(id)).isEqualTo(1);
    }

    @Test
    void aSavepointIsNoCommit() {
        prices.of(id);
        long reported = changesTold();
        transaction().executeWithoutResult(outer -> {
            transaction(TransactionDefinition.ISOLATION_DEFAULT, TransactionDefinition.PROPAGATION_NESTED)
                    .executeWithoutResult(inner -> prices.change(id, 1));
            transaction(TransactionDefinition.ISOLATION_DEFAULT, TransactionDefinition.PROPAGATION_NESTED)
                    .executeWithoutResult(inner -> {
                        prices.change(id, 2);
                        inner.setRollbackOnly();
                    });
            assertThat(changesTold()).isEqualTo(reported);
            assertThat(elsewhere(() -> prices.of(id))).isEqualTo(10 * id);
        });
        assertThat(prices.of(id)).isEqualTo(1);
    }

    @Test
    void aChangeThatComesWithTheCommitIsToldToo() {
        prices.of(id);
        transaction().executeWithoutResult(outer -> {
            set(id, 1);
            TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
                @Override
                public void beforeCommit(boolean readOnly) {
                    prices.change(id, 2);
                }
            });
        });
        assertThat(prices.of(id)).isEqualTo(2);
    }

    @Test
    void aCommitThatTheCacheIsNotReadyForIsRolledBack() {
        assumeThat(Shop.ON_MYSQL)
                .as("a database that takes locks after a failure")
                .isFalse();
        prices.of(id);
        JdbcTemplate jdbc = shop.getBean(JdbcTemplate.class);
        assertThatThrownBy(() -> prices.change(
                        id,
                        1,
                        () -> assertThatThrownBy(() -> jdbc.execute("no SQL"))
                                .isInstanceOf(DataAccessException.class))) // after which PostgreSQL takes no lock
                .isInstanceOf(DataAccessResourceFailureException.class)
                .hasMessageContaining("rolled back");
        assertThat(prices.loadDirectly(id)).isEqualTo(10 * id);
        assertThat(prices.of(id)).isEqualTo(10 * id);
    }

    @Test
    void aChangeWithoutATransactionIsToldAfterwards() {
        prices.of(id);
        prices.changeWithoutTransaction(id, 1);
        assertThat(prices.of(id)).isEqualTo(1);
        transaction().executeWithoutResult(status -> prices.changeWithoutTransaction(id, 2));
        assertThat(prices.of(id)).isEqualTo(2);
        set(id, 3);
        TransactionTemplate reading = transaction();
        reading.setReadOnly(true); // it can only tell of what others have changed
        reading.executeWithoutResult(status -> prices.forget(id));
        assertThat(prices.of(id)).isEqualTo(3);
    }

    @Test
    void whoAsksForWhatHeIsLoadingDoesNotWaitForHimself() throws Exception {
        assertThat(prices.after(id, () -> prices.of(id) + 1)).isEqualTo(10 * id + 1);
        assertThat(loadsSince()).isEqualTo(2);
    }

    @Test
    void aMethodThatFailsLetsOthersFill() {
        assertThatThrownBy(() -> prices.after(id, () -> {
                    throw new IllegalStateException("no");
                }))
                .hasMessage("no");
        prices.of(id);
        await().until(() -> isKept(id));
    }

    @Test
    void theCacheItselfTakesNothingThatMayNotBeCommitted() {
        Cache cache = shop.getBean(CacheManager.class).getCache("prices");
        cache.put(id, 5);
        assertThat(cache.get(id)).isNull();
        assertThat(cache.get(id, () -> 10 * id)).isEqualTo(10 * id);
        assertThat(cache.get(id, Integer.class)).isEqualTo(10 * id);
        assertThatThrownBy(() -> cache.get(id, String.class)).hasMessageContaining("java.lang.Integer");
        cache.evict(id);
        assertThat(cache.get(id)).isNull();
    }

    @Test
    void nobodyIsShownAnythingOlderThanACommit() throws Exception {
        AtomicBoolean done = new AtomicBoolean();
        ExecutorService threads = Executors.newFixedThreadPool(5);
        try {
            List<Future<Integer>> readers = new ArrayList<>();
            for (int i = 0; i < 4; i++) {
                boolean once = i % 2 == 0;
                readers.add(threads.submit(() -> {
                    int reads = 0;
                    while (!done.get()) {
                        int before = prices.loadDirectly(id); // counts as soon as the commit can be seen
                        assertThat(once ? prices.ofOnce(id) : prices.ofInTransaction(id))
                                .isGreaterThanOrEqualTo(before);
                        reads++;
                    }
                    return reads;
                }));
            }
            for (int price = 10 * id + 1; price < 10 * id + 300; price++) {
                prices.change(id, price);
            }
            done.set(true);
            for (Future<Integer> reader : readers) {
                assertThat(reader.get(30, TimeUnit.SECONDS)).isPositive();
            }
        } finally {
            done.set(true);
            threads.shutdownNow();
        }
        assertThat(prices.of(id)).isEqualTo(10 * id + 299);
    }

    @Tag("long")
    @Test
    void aSynchronizedLoadCanWaitForAnotherCallerOfItsKey() {
        Cache cache = Shop.cache(shop, "prices");
        Shop.fill(cache, id, () -> prices.of(id));
        cache.evict(id);

        assertThat(cache.get(id, () -> elsewhere(() -> prices.ofOnce(id)))).isEqualTo(10 * id);
    }
}
