package dev.lockstep.readthrough;

import static dev.lockstep.readthrough.FollowingPod.TEXT;
import static dev.lockstep.readthrough.FollowingPod.awaitStatus;
import static dev.lockstep.readthrough.FollowingPod.awaitValue;
import static dev.lockstep.readthrough.FollowingPod.fill;
import static dev.lockstep.readthrough.FollowingPod.status;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.localdatabase.LocalDatabase;
import dev.lockstep.readthrough.internal.cache.jdbc.Sql;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** A followed cache learns of changes that nobody tells it, and lets its values expire when it cannot. */
@Execution(ExecutionMode.SAME_THREAD) // the tests count who reads the log of one server
class FollowIT {

    private static final String PRICE = "select price from product where id = %s";
    private static final AtomicInteger NUMBER = new AtomicInteger();

    @AutoClose
    private static final LocalDatabase SERVER = TestDatabase.newServer();

    @AutoClose
    private final LocalDeployment redis = LocalRedis.standalone().start();

    private final TestDatabase database = FollowingPod.databaseOn(SERVER, "shop" + NUMBER.incrementAndGet(), """
            create table product (id int primary key, price int); insert into product values (1, 10), (2, 20);
            create table currency (id int primary key, rate int); insert into currency values (1, 1)""");

    FollowIT() {
        FollowingPod.publish(database, "product, currency");
    }

    private FollowingPod pod() {
        return new FollowingPod(redis.uri(), database.url);
    }

    private void awaitReadersOfLog(int count) {
        String query = SERVER.isMysql()
                ? "select count(*) from information_schema.processlist where command like 'Binlog Dump%'"
                : "select count(*) from pg_replication_slots";
        await().atMost(FollowingPod.PATIENCE).untilAsserted(() -> {
            try (Connection connection = database.open()) {
                assertThat(Sql.queryString(connection, query)).isEqualTo("" + count);
            }
        });
    }

    @Test
    void aChangeByPlainSqlDeletesItsKeyAndLeavesNothingBehind() throws SQLException {
        try (FollowingPod pod = pod()) {
            ReadThrough<String, String> prices = pod.following("prices", "product(id), currency(*)", PRICE);
            SimpleMeterRegistry meters = new SimpleMeterRegistry();
            ReadThroughMeters.of(prices).bindTo(meters);
            fill(prices, "1");
            fill(prices, "2");

            database.run("update product set price = 11 where id = 1");
            awaitValue(prices, "1", "11");
            assertThat(prices.peek("2").isFound()).isTrue();

            database.run("update currency set rate = 2");
            await().atMost(FollowingPod.PATIENCE).until(() -> !prices.peek("2").isFound());
            assertThat(status(prices).toString())
                    .contains("this process reads the change log", "last cache clear: table (", "currency");
            assertThat(meters.get("lockstep.readthrough.follow.emptied")
                            .tag("cause", "table")
                            .functionCounter()
                            .count())
                    .isEqualTo(1);
            assertThat(meters.get("lockstep.readthrough.follow.deleted")
                            .functionCounter()
                            .count())
                    .isEqualTo(1);
            assertThat(meters.get("lockstep.readthrough.follow.bound.seconds")
                            .gauge()
                            .value())
                    .isEqualTo(600);
        }
        awaitReadersOfLog(0);
    }

    @Test
    @Tag("long")
    void anotherCacheLeavesTheFirstOneWarm() throws SQLException {
        try (FollowingPod pod = pod()) {
            ReadThrough<String, String> prices = pod.following("prices", "product(id)", PRICE);
            fill(prices, "1");

            pod.following("rates", "currency(id)", "select rate from currency where id = %s");
            awaitReadersOfLog(1);
            FollowingPod.awaitNewProof(prices);

            assertThat(prices.peek("1").isFound()).isTrue();
        }
    }

    @Test
    @Tag("full")
    void twoOfThreeFollowAndARollingRestartLeavesTheCacheWarm() throws SQLException {
        Duration bound = Duration.ofSeconds(5);
        List<FollowingPod> pods = new ArrayList<>();
        List<ReadThrough<Integer, String>> caches = new ArrayList<>();
        try {
            for (int i = 0; i < 3; i++) {
                pods.add(pod());
                caches.add(pods.get(i).cache("prices", PRICE, TEXT.follow("product(id)", bound)));
                awaitStatus(caches.get(i), FollowStatus::isProven);
            }
            awaitReadersOfLog(2);
            awaitStatus(caches.get(1), FollowStatus::isFollower);
            awaitBeats(3); // a follower can take over only after the other has made a beat beside it
            fill(caches.get(2), 2);
            for (int i = 0; i < 3; i++) {
                pods.get(i).close();
                pods.set(i, pod());
                caches.set(i, pods.get(i).cache("prices", PRICE, TEXT.follow("product(id)", bound)));
                await().atMost(FollowingPod.PATIENCE)
                        .until(() -> caches.stream()
                                        .filter(cache -> status(cache).isFollower())
                                        .count()
                                == 2);
                awaitBeats(3);
            }
            awaitBeats(12); // longer than the bound
            assertThat(caches.get(0).peek(2).isFound()).isTrue();
            assertThat(caches).allMatch(cache -> status(cache).emptyings().get("no-proof") == 0);
        } finally {
            pods.forEach(FollowingPod::close);
        }
    }

    /** Each of the two followers prolongs 17 tokens, the status and its key of the election. */
    private void awaitBeats(int count) {
        long before = redis.primary().calls("pexpireat");
        await().atMost(FollowingPod.PATIENCE)
                .until(() -> redis.primary().calls("pexpireat") >= before + 2L * 19 * count);
    }

    @Test
    @Tag("full")
    void withoutAFollowerNoReadIsOlderThanTheBoundAlsoBesideAPodThatDoesNotFollow() throws Exception {
        Duration bound = Duration.ofSeconds(1);
        CacheSpec<String> near = TEXT.near(100, Duration.ofMillis(50));
        try (FollowingPod earlier = pod();
                FollowingPod pod = pod()) {
            ReadThrough<Integer, String> plain = earlier.cache("prices", PRICE, near);
            fill(plain, 1);
            database.run("update product set price = 11 where id = 1");
            assertThat(plain.get(1)).isEqualTo("10");

            ReadThrough<Integer, String> prices = pod.cache("prices", PRICE, near.follow("product(id)", bound));
            assertThat(prices.get(1)).as("its very first read").isEqualTo("11");
            awaitStatus(prices, FollowStatus::isProven);

            pod.caches.followAs(
                    database.url.replaceFirst(":\\d+/", ":" + redis.primary().port() + "/"), "nobody", "");
            database.run("alter table product add other int"); // ends the follower, and the next one cannot connect
            awaitStatus(prices, now -> !now.isProven() && now.problem() != null);
            assertThat(status(prices).emptyings()).containsEntry("no-proof", 1L).containsEntry("ddl", 1L);
            for (int price = 12; price < 15; price++) {
                fill(plain, 1);
                fill(prices, 1);
                database.run("update product set price = " + price + " where id = 1");
                long committed = System.nanoTime();
                while (System.nanoTime() - committed <= bound.toNanos()) {
                    prices.get(1);
                    Thread.sleep(5);
                }
                assertThat(prices.get(1)).isEqualTo("" + price);
            }
            assertThat(prices.stats().nearHits()).isPositive();
        }
    }

    @Test
    @Tag("full")
    void writersThatTellTheCacheKeepTheirPromise() throws Exception {
        CacheSpec<Long> spec = CacheSpec.json(Long.class).follow("item(id)", Duration.ofSeconds(2));
        if (!SERVER.isMysql()) {
            database.run("drop publication lockstep", "create publication lockstep for all tables");
        }
        try (Shop shop = new Shop(database, redis.uri(), 2, spec)) {
            shop.open(2, 2);
            // Bounds a stall, and not the machine's throughput.
            for (int count : List.of(100, 200, 300, 400, 500)) {
                await().atMost(FollowingPod.PATIENCE)
                        .untilAsserted(() -> assertThat(Math.min(
                                        shop.writes.sum(), shop.stats(0).hits()))
                                .as("%s writes, %s", shop.writes, shop.stats(0))
                                .isGreaterThan(count));
            }
            shop.closeAndCheck();
        }
    }

    @Test
    @Tag("full")
    void anotherSpellingGoesWithItsRowAndAnUnnamedKeyWithAnyRow() throws SQLException {
        try (FollowingPod pod = pod()) {
            ReadThrough<Object, String> prices = pod.cache("prices", PRICE, TEXT.follow("product(id)"));
            awaitStatus(prices, FollowStatus::isProven);
            fill(prices, 1L);
            fill(prices, "01");
            fill(prices, "3 - 2");
            ReadThrough<Object, String> searches = prices.followedBy(List.of());
            fill(searches, "3");

            database.run("update product set price = 21 where id = 2");
            FollowingPod.awaitNewProof(prices);
            assertThat(List.of(1L, "01", "3 - 2", "3"))
                    .filteredOn(key -> prices.peek(key).isFound())
                    .containsExactly(1L, "01");
            assertThat(searches.peek("3").isFound()).isFalse();
            database.run("update product set price = 11 where id = 1");
            awaitValue(prices, "01", "11");
            assertThatThrownBy(() -> pod.cache("prices", PRICE, TEXT.follow("currency(id)")))
                    .hasMessageContaining("already exists with the follow rules [product(id)]");
        }
    }

    @Test
    @Tag("full")
    void aBrokenRuleStopsNoOtherCacheAndRecovers() throws SQLException {
        try (FollowingPod pod = pod()) {
            ReadThrough<String, String> prices = pod.following("prices", "product(id)", PRICE);
            ReadThrough<String, String> rates =
                    pod.following("rates", "currency(id)", "select rate from currency where id = %s");
            database.run("alter table currency rename to gone");
            awaitStatus(rates, now -> String.valueOf(now.problem()).contains("currency(id)"));
            awaitStatus(prices, FollowStatus::isFollower);
            fill(prices, "1");
            database.run("update product set price = 11 where id = 1");
            awaitValue(prices, "1", "11");

            database.run("alter table gone rename to currency");
            awaitStatus(rates, now -> now.isFollower() && now.problem() == null);
            fill(rates, "1");
            database.run("update currency set rate = 5");
            awaitValue(rates, "1", "5");
        }
    }

    @Test
    @Tag("full")
    void aRefreshedValueStillGoesWithItsRow() throws SQLException {
        try (FollowingPod pod = pod()) {
            ReadThrough<String, String> prices = pod.cache(
                    "prices",
                    PRICE,
                    TEXT.expiry(Duration.ofSeconds(8))
                            .refreshAhead(Duration.ofSeconds(4))
                            .follow("product(id)", FollowingPod.LONG_BOUND));
            awaitStatus(prices, FollowStatus::isProven);
            await().atMost(FollowingPod.PATIENCE)
                    .until(() -> prices.get("01").equals("10") && prices.stats().refreshes() > 0);
            assertThat(prices.peek("01").isFound()).isTrue();

            database.run("update product set price = 11 where id = 1");
            awaitStatus(prices, now -> now.deletedKeys() > 0);
            assertThat(prices.get("01")).isEqualTo("11");
        }
    }

    @Test
    @Tag("full")
    void aPodThatDoesNotFollowLearnsOfAnotherKeyType() throws SQLException {
        String alter = SERVER.isMysql() ? "alter table product modify id " : "alter table product alter id type ";
        database.run(
                alter + (SERVER.isMysql() ? "varchar(9) collate utf8mb4_bin" : "text"),
                "insert into product values ('Ann', 30)");
        String key = SERVER.isMysql() ? "Ann" : "Ann ";
        try (FollowingPod first = pod();
                FollowingPod reader = pod()) {
            String query = "select price from product where id = '%s'";
            ReadThrough<String, String> followed = first.following("prices", "product(id)", query);
            ReadThrough<String, String> prices = reader.following("prices", "product(id)", query);
            awaitStatus(prices, FollowStatus::isFollower);
            reader.caches.followAs(null, "nobody", "wrong");
            database.run(alter + "char(9)");
            FollowingPod.awaitNewProof(prices);
            assertThat(fill(prices, key)).isEqualTo("30");

            database.run("update product set price = 31 where id = 'Ann'");
            FollowingPod.awaitNewProof(followed);
            assertThat(prices.get(key)).isEqualTo("31");
            assertThat(status(prices).isFollower()).isFalse();
        }
    }

    @Test
    @Tag("full")
    void aSchemaPerTenantIsFollowedAlsoIfItIsCreatedLater() throws SQLException {
        String schema = "tenant" + NUMBER.get() + "_";
        Consumer<String> addTenant = tenant -> database.run(
                "create schema " + schema + tenant,
                "create table " + schema + tenant + ".product (id int primary key, price int)",
                "insert into " + schema + tenant + ".product values (1, 10)");
        if (!SERVER.isMysql()) {
            database.run("drop publication lockstep", "create publication lockstep for all tables");
        }
        try (FollowingPod pod = pod()) {
            ReadThrough<List<String>, String> prices = pod.caches.cache(
                    "prices",
                    (connection, key) -> Sql.queryString(
                            connection,
                            "select price from " + schema + key.get(0).replace("alias", "globex")
                                    + ".product where id = " + key.get(1)),
                    TEXT.follow(schema + "*.product(*, id)", FollowingPod.LONG_BOUND));
            assertThat(status(prices).problem()).contains("matches no table");
            for (String tenant : List.of("acme", "globex")) {
                addTenant.accept(tenant);
                FollowingPod.awaitNewProof(prices);
            }
            fill(prices, List.of("acme", "1"));
            fill(prices, List.of("globex", "1"));
            fill(prices, List.of("alias", "1"));

            database.run("update " + schema + "globex.product set price = 11");
            awaitValue(prices, List.of("globex", "1"), "11");
            awaitValue(prices, List.of("alias", "1"), "11");
            assertThat(prices.peek(List.of("acme", "1")).isFound()).isTrue();
        }
    }

    @Test
    @Tag("full")
    void aTenantsValueOutlivesTheBoundOnlyIfTheRuleNamesItsSchema() throws SQLException {
        String schema = SERVER.isMysql() ? "shop" + NUMBER.get() : "public";
        try (FollowingPod pod = pod()) {
            ReadThrough<Integer, String> named = pod.caches
                    .<Integer, String>cache("named", TEXT.follow(schema + ".product(id)", Duration.ofSeconds(5)))
                    .in(Namespace.of("acme:named"));
            ReadThrough<Integer, String> unnamed = pod.caches
                    .<Integer, String>cache("unnamed", TEXT.follow("product(id)", Duration.ofSeconds(5)))
                    .in(Namespace.of("acme:unnamed"));
            FollowingPod.awaitNewProof(unnamed);
            FollowingPod.awaitNewProof(named);
            for (ReadThrough<Integer, String> cache : List.of(named, unnamed)) {
                await().until(() -> {
                    try (Lookup<String> lookup = cache.lookUp(1)) {
                        if (lookup.mayFill()) {
                            lookup.fill("10");
                        }
                        return lookup.isFound();
                    }
                });
            }
            await().atMost(FollowingPod.PATIENCE).until(() -> !unnamed.peek(1).isFound());
            assertThat(named.peek(1).isFound()).isTrue();
        }
    }
}
