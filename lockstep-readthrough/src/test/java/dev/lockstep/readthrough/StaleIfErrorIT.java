package dev.lockstep.readthrough;

import static dev.lockstep.readthrough.FollowingPod.PATIENCE;
import static dev.lockstep.readthrough.FollowingPod.TEXT;
import static dev.lockstep.readthrough.FollowingPod.fill;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.zaxxer.hikari.HikariDataSource;
import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.localdatabase.DatabasePair;
import dev.lockstep.localdatabase.DatabaseRoute;
import dev.lockstep.localdatabase.LocalDatabase;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import javax.sql.DataSource;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Cached reads survive an outage of the database, within the limits of {@link CacheSpec#staleIfError}. */
@Tag("long")
class StaleIfErrorIT {

    private static final String PRICE = "select price from product where id = %s";
    private static final String PRODUCTS = """
            create table product (id int primary key, price int);
            insert into product values (1, 10), (2, 20), (3, 30)""";
    private static final CacheSpec<String> STALE = TEXT.staleIfError(Duration.ofMinutes(5));
    private static final Duration BOUND = Duration.ofSeconds(3);

    @AutoClose
    private final LocalDeployment redis = LocalRedis.standalone().start();

    private static TestDatabase shopOn(LocalDatabase server) {
        TestDatabase database = FollowingPod.databaseOn(server, "shop", PRODUCTS);
        FollowingPod.publish(database, "product");
        return database;
    }

    /** Only peeks, so that no read waits for the pool. */
    private static void awaitStaleHit(ReadThrough<String, String> cache, String key, String value) {
        long before = cache.staleHits();
        await().atMost(PATIENCE).until(() -> cache.peek(key).isFound() && cache.staleHits() > before);
        assertThat(cache.get(key)).isEqualTo(value);
    }

    private static void awaitMiss(ReadThrough<String, String> cache, String key) {
        await().atMost(PATIENCE).until(() -> !cache.peek(key).isFound());
    }

    @Test
    void aKilledDatabaseLeavesTheValuesThatNobodyEvicts() throws SQLException {
        try (LocalDatabase server = TestDatabase.newServer();
                FollowingPod pod = new FollowingPod(redis.uri(), shopOn(server).url)) {
            ReadThrough<String, String> prices = pod.cache("prices", PRICE, STALE.near(10, Duration.ofMillis(50)));
            ReadThrough<String, String> brief = pod.cache("brief", PRICE, TEXT.staleIfError(Duration.ofSeconds(4)));
            ReadThrough<String, String> strict = pod.cache("strict", PRICE, TEXT);
            List.of("1", "2", "3").forEach(key -> fill(prices, key));
            fill(brief, "1");
            fill(strict, "1");
            await().atMost(PATIENCE)
                    .until(() -> prices.get("2") != null && prices.stats().nearHits() > 0);

            server.crash();
            awaitStaleHit(brief, "1", "10");
            long loads = prices.stats().loads();
            assertThat(prices.getAll(List.of("1", "2"))).isEqualTo(Map.of("1", "10", "2", "20"));
            assertThat(prices.lookUp("3").value()).isEqualTo("30");
            assertThat(prices.stats().loads()).isEqualTo(loads);
            assertThat(strict.peek("1").isFound()).isFalse();

            redis.primary().command("del", "prices:~v2:2");
            assertThat(prices.peek("2").isFound()).as("evicted in Redis").isFalse();
            awaitMiss(brief, "1");
            assertThat(prices.get("1")).isEqualTo("10");

            server.start();
            TestDatabase.runAt(server.url("shop"), "update product set price = 11 where id = 1");
            awaitMiss(prices, "1");
            FollowingPod.awaitValue(prices, "1", "11");
        }
    }

    @Test
    void aFollowedCacheOutlivesItsProofOnlyForStaleReadsAndUntilItIsCleared() throws SQLException {
        try (LocalDatabase server = TestDatabase.newServer();
                FollowingPod pod = new FollowingPod(redis.uri(), shopOn(server).url)) {
            ReadThrough<String, String> prices = pod.cache("prices", PRICE, STALE.follow("product(id)", BOUND));
            FollowingPod.awaitStatus(prices, FollowStatus::isProven);
            fill(prices, "1");
            fill(prices, "02"); // another spelling, which carries the tokens of its row and of the proof

            server.crash();
            FollowingPod.awaitStatus(prices, status -> status.proofAge().compareTo(BOUND) > 0);
            awaitStaleHit(prices, "1", "10");
            awaitStaleHit(prices, "02", "20");

            prices.changedAll();
            assertThat(prices.peek("1").isFound()).isFalse();
            assertThat(prices.peek("02").isFound()).isFalse();
        }
    }

    @Test
    @Tag("full")
    void aProcessThatIsCutOffSeesOthersEvictionsAndDoesNotExtendTheirBound() throws SQLException {
        try (DatabasePair pair = TestDatabase.program().isEmpty()
                ? DatabasePair.postgresql()
                : DatabasePair.of(Path.of(TestDatabase.program()))) {
            TestDatabase database = shopOn(pair.primary());
            DatabaseRoute route = pair.route();
            String routed = database.url.replaceFirst("//[^/]+/", route.url().replaceFirst("^[^/]*(//[^/]+/).*", "$1"));
            try (FollowingPod cutOff = new FollowingPod(redis.uri(), routed);
                    FollowingPod other = new FollowingPod(redis.uri(), database.url)) {
                CacheSpec<String> spec = STALE.follow("product(id)", BOUND);
                other.caches.followAs(routed, null, null); // so that no follower is left
                ReadThrough<String, String> stale = cutOff.cache("prices", PRICE, spec);
                ReadThrough<String, String> fresh = other.cache("prices", PRICE, spec);
                FollowingPod.awaitStatus(stale, FollowStatus::isProven);
                List.of("1", "2").forEach(key -> fill(stale, key));

                route.cut();
                try (Connection transaction = database.open()) {
                    database.run("update product set price = 11 where id = 1");
                    FollowingPod.awaitStatus(stale, status -> status.proofAge().compareTo(BOUND) > 0);
                    awaitStaleHit(stale, "1", "10");
                    assertThat(fresh.peek("1").isFound()).as("beyond the bound").isFalse();

                    awaitStaleHit(stale, "2", "20");
                    transaction.setAutoCommit(false);
                    transaction.createStatement().execute("update product set price = 21 where id = 2");
                    fresh.changing(transaction, "2");
                    transaction.commit();
                    assertThat(stale.peek("2").isFound()).isFalse();
                } finally {
                    route.heal();
                }
                FollowingPod.awaitValue(stale, "1", "11");
            }
        }
    }

    @Test
    @Tag("full")
    void anEvictionThatReachesNeitherRedisNorTheDatabaseEndsStaleReads() throws SQLException {
        try (LocalDatabase server = TestDatabase.newServer();
                FollowingPod pod = new FollowingPod(redis.uri(), shopOn(server).url)) {
            ReadThrough<String, String> prices = pod.cache("prices", PRICE, STALE);
            fill(prices, "1");
            server.crash();
            awaitStaleHit(prices, "1", "10");

            redis.primary().command("acl", "setuser", "default", "-del");
            Changes changes = new Changes();
            changes.add(prices, List.of("1"));
            assertThatThrownBy(changes::committed).hasMessageContaining("NOPERM");

            awaitMiss(prices, "1");
            assertThat(redis.primary().command("exists", "prices:~v2:1")).isEqualTo(1L);
        }
    }

    @Test
    void anExhaustedPoolIsNoOutage() throws SQLException {
        TestDatabase database = TestDatabase.onServer();
        FollowingPod.run(database, PRODUCTS);
        try (Lockstep client = Lockstep.connect(redis.uri());
                HikariDataSource pool = database.pool(2)) {
            Connection dedicated = database.open();
            // The gate gets its first connection elsewhere, and has to take the next one from the pool.
            DataSource gateSource = Pod.source(() -> dedicated.isClosed() ? pool.getConnection() : dedicated);
            try (CachedDatabase caches = CachedDatabase.of(client, pool, gateSource)) {
                ReadThrough<String, String> prices = caches.cache("prices", (connection, key) -> "10", STALE);
                fill(prices, "1");
                try (Connection first = pool.getConnection();
                        Connection second = pool.getConnection()) {
                    assertThat(first).isNotSameAs(second);
                    dedicated.close();

                    awaitMiss(prices, "1");
                    assertThat(pool.getHikariPoolMXBean().getThreadsAwaitingConnection())
                            .isPositive();
                }
            }
        }
    }
}
