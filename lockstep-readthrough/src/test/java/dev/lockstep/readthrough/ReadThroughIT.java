package dev.lockstep.readthrough;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;
import static org.awaitility.Awaitility.await;

import com.zaxxer.hikari.HikariDataSource;
import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** What a program sees of a cache beside its database. */
class ReadThroughIT {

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

    static Integer price(Connection database, int id) throws SQLException {
        try (PreparedStatement query = database.prepareStatement("select price from product where id = ?")) {
            query.setInt(1, id);
            ResultSet row = query.executeQuery();
            return row.next() ? row.getInt(1) : null;
        }
    }

    static void setPrice(Connection database, int id, int price) throws SQLException {
        try (PreparedStatement update = database.prepareStatement("update product set price = ? where id = ?")) {
            update.setInt(1, price);
            update.setInt(2, id);
            update.executeUpdate();
        }
    }

    static void products(TestDatabase database) {
        database.run(
                "drop table if exists product",
                "create table product (id int primary key, price int)",
                "insert into product values (1, 10), (2, 20), (3, 30)");
    }

    @Test
    void readsShareTheTokenFetchesThatAreInFlight() throws Exception {
        TestDatabase database = TestDatabase.all().findFirst().orElseThrow();
        List<Integer> keys = IntStream.range(0, 500).boxed().toList();
        try (LocalDeployment own = LocalRedis.standalone().start();
                Lockstep client = Lockstep.connect(own.uri());
                HikariDataSource pool = database.pool(5);
                CachedDatabase shop = CachedDatabase.of(client, pool)) {
            ReadThrough<Integer, Integer> cache = shop.cache("ids", (any, id) -> id, CacheSpec.json(Integer.class));

            cache.getAll(keys);
            TimeUnit.MILLISECONDS.sleep(50); // outlasts the process's copies of the tokens
            long before = own.primary().calls("GETEX");

            assertThat(cache.getAll(keys)).hasSameSizeAs(keys);

            assertThat(own.primary().calls("GETEX") - before).isPositive().isLessThan(keys.size());
        }
    }

    @ParameterizedTest
    @MethodSource("dev.lockstep.readthrough.TestDatabase#all")
    void aReadAfterACommitGetsTheNewValue(TestDatabase database) throws Exception {
        products(database);
        try (HikariDataSource pool = database.pool(5);
                CachedDatabase shop = CachedDatabase.of(redis, pool)) {
            ReadThrough<Integer, Integer> prices =
                    shop.cache("prices-" + database, ReadThroughIT::price, CacheSpec.json(Integer.class));
            assertThat(prices.get(1)).isEqualTo(10);
            assertThat(prices.get(1)).isEqualTo(10);
            assertThat(prices.stats().loads()).isEqualTo(1);
            assertThat(prices.get(4)).isNull();
            assertThat(prices.get(4)).isNull();
            assertThat(prices.stats().loads()).isEqualTo(2);

            try (Connection transaction = database.open()) {
                transaction.setAutoCommit(false);
                setPrice(transaction, 1, 11);
                prices.changing(transaction, 1);
                assertThat(prices.get(1)).isEqualTo(10);
                transaction.commit();
            }
            assertThat(prices.get(1)).isEqualTo(11);
            assertThat(prices.getAll(List.of(1, 2, 3, 4))).isEqualTo(Map.of(1, 11, 2, 20, 3, 30));
            assertThat(prices.getAll(List.of(1, 2, 3, 4))).isEqualTo(Map.of(1, 11, 2, 20, 3, 30));

            try (Connection transaction = database.open()) {
                transaction.setAutoCommit(false);
                setPrice(transaction, 1, 12);
                setPrice(transaction, 2, 22);
                prices.changingAll(transaction);
                transaction.commit();
            }
            assertThat(prices.getAll(List.of(1, 2))).isEqualTo(Map.of(1, 12, 2, 22));
            assertThatThrownBy(() -> {
                        try (Connection plain = database.open()) {
                            prices.changing(plain, 1);
                        }
                    })
                    .isInstanceOf(DatabaseException.class)
                    .hasMessageContaining("autocommit");
        }
    }

    private interface Use {
        void of(TestDatabase database, HikariDataSource pool, CachedDatabase shop) throws Exception;
    }

    private static void with(Use use) throws Exception {
        TestDatabase database = TestDatabase.h2();
        products(database);
        try (HikariDataSource pool = database.pool(8);
                CachedDatabase shop = CachedDatabase.of(redis, pool)) {
            use.of(database, pool, shop);
        }
    }

    @Test
    void whatOthersDoToTheKeysDoesNoHarm() throws Exception {
        with((database, pool, shop) -> {
            ReadThrough<Integer, Integer> prices =
                    shop.cache("touched", ReadThroughIT::price, CacheSpec.json(Integer.class));
            var others = redis.primary().sync();
            others.set("touched:~v2:1", "99");
            others.rpush("touched:~v2:2", "a", "b");
            others.set("touched:~v2:3", "");
            for (int round = 0; round < 2; round++) {
                assertThat(prices.getAll(List.of(1, 2, 3))).isEqualTo(Map.of(1, 10, 2, 20, 3, 30));
            }
            assertThat(prices.stats().loads()).isEqualTo(3);

            others.del("touched:~v2:1");
            assertThat(prices.get(1)).isEqualTo(10);
            assertThat(others.get("touched:~v2:1")).startsWith("V").endsWith(":=10");
        });
    }

    @Test
    void aReleaseWithOtherTypesLoadsTheValuesAnew() throws Exception {
        with((database, pool, shop) -> {
            ReadThrough<Integer, String> before = shop.cache(
                    "typed", (connection, id) -> "price " + price(connection, id), CacheSpec.of(ValueCodec.text()));
            ReadThrough<Integer, Integer> after =
                    shop.cache("typed", ReadThroughIT::price, CacheSpec.json(Integer.class));
            assertThat(before.get(1)).isEqualTo("price 10");
            assertThat(after.get(1)).isEqualTo(10);
            assertThat(after.get(1)).isEqualTo(10);
            assertThat(after.stats().hits()).isPositive();
        });
    }

    @Test
    void manyWhoWantTheSameKeyLoadItOnce() throws Exception {
        with((database, pool, shop) -> {
            CountDownLatch all = new CountDownLatch(20);
            ReadThrough<Integer, Integer> prices = shop.cache(
                    "wanted",
                    (connection, id) -> {
                        all.await(10, TimeUnit.SECONDS);
                        return price(connection, id);
                    },
                    CacheSpec.json(Integer.class).waitForOthers(Duration.ofSeconds(20)));
            ExecutorService threads = Executors.newFixedThreadPool(20);
            try {
                List<Future<Integer>> answers = new ArrayList<>();
                for (int i = 0; i < 20; i++) {
                    answers.add(threads.submit(() -> {
                        all.countDown();
                        return prices.get(1);
                    }));
                }
                for (Future<Integer> answer : answers) {
                    assertThat(answer.get(30, TimeUnit.SECONDS)).isEqualTo(10);
                }
            } finally {
                threads.shutdownNow();
            }
            assertThat(prices.stats().loads()).isEqualTo(1);
        });
    }

    @Test
    void aWriterMayTakeARoleThatCannotReadTheGate() throws Exception {
        assumeThat(TestDatabase.program()).as("PostgreSQL").isEmpty();
        TestDatabase database = Pod.withProducts(TestDatabase.onServer());
        try (HikariDataSource pool = database.pool(2);
                CachedDatabase shop = CachedDatabase.of(redis, pool);
                Connection writer = database.open()) {
            var prices = shop.cache("tenants", ReadThroughIT::price, Pod.NUMBERS);
            Pod.commit(writer, prices, 1, 12);
            database.run("create role tenant", "grant select, update on product to tenant");

            for (int price = 13; price < 15; price++) {
                Pod.awaitHit(prices, 1, price - 1);
                writer.createStatement().execute("set local role tenant");
                Pod.commit(writer, prices, 1, price);
                assertThat(prices.get(1)).isEqualTo(price);
            }
        }
    }

    @Test
    void aCacheThatIsSoonEqualIsToldAfterTheCommit() throws Exception {
        with((database, pool, shop) -> {
            database.run("drop table lockstep_gate"); // it needs nothing there
            ReadThrough<Integer, Integer> prices = shop.cache(
                    "soon", ReadThroughIT::price, CacheSpec.json(Integer.class).agreement(Agreement.SOON_EQUAL));
            assertThat(prices.getAll(List.of(1, 2))).isEqualTo(Map.of(1, 10, 2, 20));
            database.run("update product set price = price + 1");
            assertThat(prices.get(1)).isEqualTo(10);
            prices.changed(List.of(1));
            assertThat(prices.getAll(List.of(1, 2))).isEqualTo(Map.of(1, 11, 2, 20));
            prices.changedAll();
            assertThat(prices.getAll(List.of(1, 2))).isEqualTo(Map.of(1, 11, 2, 21));
            try (Connection transaction = database.open()) {
                assertThatThrownBy(() -> prices.changing(transaction, 1))
                        .isInstanceOf(IllegalStateException.class)
                        .hasMessageContaining("Call changed(keys) after the commit");
            }
        });
    }

    @Test
    void withoutItsTablesNoCacheIsNeverOlder() throws Exception {
        with((database, pool, shop) -> {
            database.run("drop table lockstep_lock");
            assertThatThrownBy(() -> shop.cache("none", ReadThroughIT::price, CacheSpec.json(Integer.class)))
                    .isInstanceOf(DatabaseException.class)
                    .hasMessageContaining("Run the migration for H2");
        });
    }

    @Test
    void withoutRedisReadsLoadAndCommitsGoOn() throws Exception {
        TestDatabase database = TestDatabase.h2();
        products(database);
        try (LocalDeployment own = LocalRedis.standalone().start();
                Lockstep client = Lockstep.connect(own.uri());
                HikariDataSource pool = database.pool(8);
                CachedDatabase shop = CachedDatabase.of(client, pool)) {
            ReadThrough<Integer, Integer> prices =
                    shop.cache("alone", ReadThroughIT::price, CacheSpec.json(Integer.class));
            assertThat(prices.get(1)).isEqualTo(10);
            LocalServer server = own.primary();
            server.kill();
            assertThat(prices.get(1)).isEqualTo(10);
            try (Connection transaction = pool.getConnection()) {
                transaction.setAutoCommit(false);
                setPrice(transaction, 1, 11);
                prices.changing(transaction, 1);
                transaction.commit();
            }
            assertThat(prices.get(1)).isEqualTo(11);
            server.restart();
            await().until(() -> {
                long hits = prices.stats().hits();
                assertThat(prices.get(1)).isEqualTo(11);
                return prices.stats().hits() > hits;
            });
        }
    }
}
