package dev.lockstep.readthrough;

import static dev.lockstep.readthrough.ReadThroughIT.price;
import static dev.lockstep.readthrough.ReadThroughIT.setPrice;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.zaxxer.hikari.HikariDataSource;
import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.readthrough.internal.cache.jdbc.Dialect;
import java.sql.Connection;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.h2.engine.SessionLocal;
import org.h2.jdbc.JdbcConnection;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** A cache whose callers load by themselves what is missing. */
@Tag("long")
class LookupIT {

    private static LocalDeployment servers;
    private static Lockstep redis;

    @BeforeAll
    static void start() {
        servers = LocalRedis.standalone().start();
        redis = Lockstep.connect(servers.uri());
    }

    @AfterAll
    static void stop() {
        redis.close();
        servers.close();
    }

    private interface Use {
        void of(TestDatabase database, CachedDatabase shop) throws Exception;
    }

    private static void with(TestDatabase database, Use use) throws Exception {
        ReadThroughIT.products(database);
        try (HikariDataSource pool = database.pool(8);
                CachedDatabase shop = CachedDatabase.of(redis, pool)) {
            use.of(database, shop);
        }
    }

    private static Integer kept(ReadThrough<Integer, Integer> prices, int key) {
        try (Lookup<Integer> lookup = prices.peek(key)) {
            return lookup.isFound() ? lookup.value() : Integer.valueOf(-1);
        }
    }

    /** A miss that may fill the key. On a busy machine a first read may time out, and then bypasses Redis. */
    private static Lookup<Integer> claim(ReadThrough<Integer, Integer> prices, int key) {
        return await().pollInSameThread().until(() -> prices.lookUp(key), Lookup::mayFill);
    }

    /** Nobody waits until it is. */
    private static void isKept(ReadThrough<Integer, Integer> prices, int key) {
        await().untilAsserted(() -> assertThat(kept(prices, key)).isEqualTo(10));
    }

    @Test
    void whatACallerLoadsIsKept() throws Exception {
        with(TestDatabase.h2(), (database, shop) -> {
            ReadThrough<Integer, Integer> prices = shop.cache("looked-up", CacheSpec.json(Integer.class));
            assertThat(kept(prices, 1)).isEqualTo(-1);
            try (Lookup<Integer> lookup = claim(prices, 1)) {
                assertThat(lookup.isFound()).isFalse();
                lookup.fill(10);
            }
            try (Lookup<Integer> lookup = claim(prices, 4)) {
                lookup.fill(null);
            }
            isKept(prices, 1);
            assertThat(kept(prices, 4)).isNull();
            try (Lookup<Integer> lookup = prices.lookUp(1)) {
                assertThat(lookup.value()).isEqualTo(10);
                assertThat(lookup.mayFill()).isFalse();
            }
            assertThatThrownBy(() -> prices.get(2)).hasMessageContaining("Call lookUp(key)");
        });
    }

    /** Its result cache lags behind its locks, which LockOrderIT notices only rarely. */
    @Test
    void h2ReusesNoQueryResult() throws Exception {
        with(TestDatabase.h2(), (database, shop) -> {
            shop.cache("on-h2", CacheSpec.json(Integer.class));
            try (Connection connection = database.open()) {
                SessionLocal session =
                        (SessionLocal) connection.unwrap(JdbcConnection.class).getSession();
                assertThat(session.getDatabase().getOptimizeReuseResults()).isFalse();
            }
        });
    }

    @Test
    void callersThatHaveAwaitedAFailedLoadDoNotLoadOneByOne() throws Exception {
        with(TestDatabase.h2(), (database, shop) -> {
            ReadThrough<Integer, Integer> prices =
                    shop.cache("awaited", CacheSpec.json(Integer.class).waitForOthers(Duration.ofMillis(1)));
            List<CompletableFuture<Lookup<Integer>>> waiters;
            try (Lookup<Integer> _ = claim(prices, 1)) {
                waiters = Stream.generate(() -> CompletableFuture.supplyAsync(
                                () -> prices.lookUpAwaitingLoad(1), task -> new Thread(task).start()))
                        .limit(3)
                        .toList();
                await().until(() -> prices.stats().waits() == 3);
                await().during(Duration.ofMillis(200))
                        .until(() -> waiters.stream().noneMatch(CompletableFuture::isDone));
            }

            await().until(() -> waiters.stream().allMatch(CompletableFuture::isDone));
            List<Lookup<Integer>> lookups =
                    waiters.stream().map(CompletableFuture::join).toList();
            assertThat(lookups).filteredOn(Lookup::mayFill).hasSize(1);
            lookups.forEach(Lookup::close);
        });
    }

    @Test
    void aNestedLoadOfTheSameKeyWaitsInFullOnlyOnce() throws Exception {
        with(TestDatabase.h2(), (database, shop) -> {
            ReadThrough<Integer, Integer> prices =
                    shop.cache("nested", CacheSpec.json(Integer.class).waitForOthers(Duration.ofSeconds(1)));
            CompletableFuture<Void> loads = CompletableFuture.runAsync(() -> {
                for (int key = 0; key < 100; key++) {
                    try (Lookup<Integer> outer = prices.lookUpWithAdaptiveWait(key)) {
                        prices.lookUpWithAdaptiveWait(key).close();
                        outer.fill(key);
                    }
                }
            });
            assertThat(loads).succeedsWithin(Duration.ofSeconds(40));
            assertThat(prices.stats().waits()).isGreaterThan(50);
        });
    }

    @Test
    void anAdaptiveWaitEndsWithTheFirstLoad() throws Exception {
        with(TestDatabase.h2(), (database, shop) -> {
            ReadThrough<Integer, Integer> prices =
                    shop.cache("in-turn", CacheSpec.json(Integer.class).waitForOthers(Duration.ofMinutes(5)));
            Lookup<Integer> first = claim(prices, 1);
            List<CompletableFuture<Lookup<Integer>>> waiters = Stream.generate(() -> CompletableFuture.supplyAsync(
                            () -> prices.lookUpWithAdaptiveWait(1), task -> new Thread(task).start()))
                    .limit(4)
                    .toList();
            await().until(() -> prices.stats().waits() == 4);

            first.close();

            waiters.forEach(waiter -> assertThat(waiter).succeedsWithin(Duration.ofSeconds(30)));
            waiters.forEach(waiter -> waiter.join().close());
        });
    }

    @Test
    void whoGivesUpLetsOthersFill() throws Exception {
        with(TestDatabase.h2(), (database, shop) -> {
            ReadThrough<Integer, Integer> prices =
                    shop.cache("given-up", CacheSpec.json(Integer.class).waitForOthers(Duration.ofSeconds(20)));
            Lookup<Integer> first = claim(prices, 1);
            CompletableFuture<Boolean> second = CompletableFuture.supplyAsync(() -> {
                try (Lookup<Integer> lookup = prices.lookUp(1)) {
                    return lookup.mayFill();
                }
            });
            assertThat(second).isNotDone();
            first.close();
            assertThat(second.join()).isTrue();
        });
    }

    @ParameterizedTest
    @MethodSource("dev.lockstep.readthrough.TestDatabase#all")
    void whatWasLoadedBeforeAChangeIsNotKept(TestDatabase database) throws Exception {
        with(database, (same, shop) -> {
            ReadThrough<Integer, Integer> prices = shop.cache("raced-" + database, CacheSpec.json(Integer.class));
            try (Lookup<Integer> lookup = claim(prices, 1);
                    Connection writer = database.open()) {
                writer.setAutoCommit(false);
                setPrice(writer, 1, 11);
                Changes changes = new Changes();
                changes.add(prices, List.of(1));
                assertThat(changes.has(prices, 1)).isTrue();
                assertThat(changes.has(prices, 2)).isFalse();
                changes.beforeCommit(writer);
                try (Lookup<Integer> other = prices.lookUp(1)) {
                    assertThat(other.mayFill()).isFalse(); // the writer has the lock
                }
                writer.commit();
                lookup.fill(10);
            }
            assertThat(kept(prices, 1)).isEqualTo(-1);
        });
    }

    @ParameterizedTest
    @MethodSource("dev.lockstep.readthrough.TestDatabase#all")
    void oneTransactionTellsSeveralCachesAtOnce(TestDatabase database) throws Exception {
        with(database, (same, shop) -> {
            ReadThrough<Integer, Integer> prices = shop.cache("first-" + database, CacheSpec.json(Integer.class));
            ReadThrough<Integer, Integer> stock = shop.cache("second-" + database, CacheSpec.json(Integer.class));
            ReadThrough<Integer, Integer> soon = shop.cache(
                    "third-" + database, CacheSpec.json(Integer.class).agreement(Agreement.SOON_EQUAL));
            for (ReadThrough<Integer, Integer> cache : List.of(prices, stock, soon)) {
                for (int key = 1; key <= 2; key++) {
                    try (Lookup<Integer> lookup = cache.lookUp(key)) {
                        lookup.fill(10);
                    }
                }
            }
            Changes changes = new Changes();
            changes.add(prices, List.of(1));
            changes.addAll(stock);
            changes.add(soon, List.of(1));
            assertThat(changes.has(stock, 2)).isTrue();
            try (Connection writer = database.open()) {
                writer.setAutoCommit(false);
                changes.beforeCommit(writer);
                assertThat(kept(prices, 1)).isEqualTo(-1);
                isKept(prices, 2);
                assertThat(kept(stock, 1)).isEqualTo(-1);
                assertThat(kept(stock, 2)).isEqualTo(-1);
                isKept(soon, 1);
                writer.commit();
            }
            changes.afterCommit();
            assertThat(kept(soon, 1)).isEqualTo(-1);
            isKept(soon, 2);
        });
    }

    @ParameterizedTest
    @MethodSource("dev.lockstep.readthrough.TestDatabase#all")
    void onlyWhatIsCommittedAndNewMayBeKept(TestDatabase database) throws Exception {
        with(database, (same, shop) -> {
            try (Connection connection = database.open()) {
                assertThat(shop.mayKeepWhatWasReadBy(connection, false)).isTrue();
                assertThat(shop.mayKeepWhatWasReadBy(connection, true)).isTrue();

                connection.setTransactionIsolation(Connection.TRANSACTION_READ_COMMITTED);
                connection.setAutoCommit(false);
                price(connection, 1);
                boolean tells = database.kind == Dialect.POSTGRESQL; // whether a transaction has written
                assertThat(shop.mayKeepWhatWasReadBy(connection, true)).isEqualTo(tells);
                setPrice(connection, 1, 11);
                assertThat(shop.mayKeepWhatWasReadBy(connection, true)).isFalse();
                connection.rollback();

                connection.setTransactionIsolation(Connection.TRANSACTION_REPEATABLE_READ);
                price(connection, 1);
                assertThat(shop.mayKeepWhatWasReadBy(connection, true)).isFalse();
                assertThat(shop.mayKeepWhatWasReadBy(connection, false)).isTrue();
                connection.rollback();
            }
        });
    }

    @Test
    void aTransactionThatClearsANamespaceKeepsOldValuesOutOfItsChildren() throws Exception {
        with(TestDatabase.h2(), (database, shop) -> {
            ReadThrough<Integer, Integer> all = shop.cache("tenants", CacheSpec.json(Integer.class));
            ReadThrough<Integer, Integer> child = all.in(new Namespace("tenants:a", "", List.of("tenants")));
            ReadThrough<Integer, Integer> unrelated = all.in(Namespace.of("b:tenants"));
            child.lookUp(1).fill(10);
            unrelated.lookUp(1).fill(10);
            isKept(child, 1);
            try (HikariDataSource pool = database.pool(1);
                    Connection transaction = pool.getConnection();
                    Lookup<Integer> beforeWriter = child.lookUp(2)) {
                transaction.setAutoCommit(false);
                Changes changes = new Changes();
                changes.addAll(all);
                assertThat(changes.has(child, 1)).isTrue();
                assertThat(changes.has(unrelated, 1)).isFalse();
                changes.beforeCommit(transaction);
                child.lookUp(3).fill(10);
                transaction.commit();
                beforeWriter.fill(10);
            }
            assertThat(List.of(1, 2, 3)).allMatch(key -> kept(child, key) == -1);
            isKept(unrelated, 1);
            assertThatThrownBy(() -> shop.cache("loading", (connection, key) -> 1, CacheSpec.json(Integer.class))
                            .in(Namespace.of("a")))
                    .hasMessageContaining("has a loader");
        });
    }
}
