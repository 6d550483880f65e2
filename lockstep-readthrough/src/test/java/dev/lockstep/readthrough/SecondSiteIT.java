package dev.lockstep.readthrough;

import static dev.lockstep.readthrough.FollowingPod.TEXT;
import static dev.lockstep.readthrough.FollowingPod.fill;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.local.internal.log.LogLines;
import dev.lockstep.localdatabase.LocalDatabase;
import dev.lockstep.readthrough.internal.cache.gate.DatabaseGate;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** An application moves from A to its lagging standby B and back, as in docs/guides/standby.md. The database stays the same. */
@Tag("long")
@Execution(ExecutionMode.SAME_THREAD) // the server has room for only a few followers
class SecondSiteIT {

    private static final String PRICE = "select price from product where id = %s";
    private static final Duration LEASE = Duration.ofMillis(50);
    private static final AtomicInteger NUMBER = new AtomicInteger();

    @AutoClose
    private static final LocalDatabase SERVER = TestDatabase.newServer();

    @AutoClose
    private final LocalDeployment a = LocalRedis.standalone().replicas(0).start();

    @AutoClose
    private final LocalDeployment b = LocalRedis.standalone().replicas(0).start();

    private final TestDatabase database = FollowingPod.databaseOn(
            SERVER,
            "shop" + NUMBER.incrementAndGet(),
            "create table product (id int primary key, price int); insert into product values (1, 10)");

    SecondSiteIT() {
        FollowingPod.publish(database, "product");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void noValueIsOldThereOrBack(boolean restartA) throws SQLException {
        leaveAnOldPriceAtB();
        try (Instance atB = new Instance(b)) {
            atB.expect("11");
            atB.setPrice("12");
            atB.expect("12");
            copy(b, a);
            atB.setPrice("13");
        }
        if (restartA) {
            LocalServer server = a.primary();
            server.command("SAVE");
            server.kill();
            server.restart();
        }
        try (Instance atA = new Instance(a)) {
            atA.expect("13");
        }
    }

    /** The copy brings back what A had deleted, under the replication ID that the gate still trusts. */
    @Test
    void deletingTheTokensProtectsACacheThatNeverMoved() throws SQLException {
        leaveAnOldPriceAtB();
        copy(b, a);
        try (Instance atA = new Instance(a)) {
            assertThat(atA.told.get("1")).isEqualTo("10");
        }

        deleteTokens(b);
        copy(b, a);
        try (Instance atA = new Instance(a)) {
            atA.expect("11");
        }
    }

    @Test
    void aSoonEqualCacheIsOldUntilItsTokensAreDeleted() throws SQLException {
        leaveAnOldPriceAtB();
        try (Instance atB = new Instance(b)) {
            assertThat(atB.soonEqual.get("1")).isEqualTo("10");
            deleteTokens(b);
            FollowingPod.awaitValue(atB.soonEqual, "1", "11");
        }
    }

    @Test
    void noValueIsOldWhileBothSitesAreInUse() throws Exception {
        CacheSpec<Long> near = CacheSpec.json(Long.class).near(100, LEASE);
        try (LogLines log = new LogLines(DatabaseGate.class.getName());
                Shop shop = new Shop(database, List.of(a.uri(), b.uri()), List.of(near, near))) {
            shop.open(2, 1);
            await().atMost(Duration.ofMinutes(2))
                    .until(() -> log.hasLineWith("Another application caches this database")
                            && shop.writes.sum() > 50
                            && shop.stats(0).hits() + shop.stats(1).hits() > 100);
            shop.closeAndCheck();
        }
    }

    @Test
    void aFollowedCacheKeepsItsBoundWhileBothSitesAreInUse() throws Exception {
        Duration bound = Duration.ofSeconds(2);
        CacheSpec<String> spec = TEXT.follow("product(id)", bound);
        try (FollowingPod podOfA = new FollowingPod(a.uri(), database.url);
                FollowingPod podOfB = new FollowingPod(b.uri(), database.url)) {
            List<ReadThrough<String, String>> caches =
                    List.of(podOfA.cache("followed", PRICE, spec), podOfB.cache("followed", PRICE, spec));
            for (int price = 11; price < 15; price++) {
                fill(caches.get(price % 2), "1");
                database.run("update product set price = " + price);
                Thread.sleep(bound.toMillis());
                assertThat(caches).extracting(cache -> cache.get("1")).containsOnly("" + price);
            }
        }
    }

    /** B has the price 10 in every cache, and misses its change to 11. */
    private void leaveAnOldPriceAtB() throws SQLException {
        try (Instance atA = new Instance(a)) {
            atA.expect("10");
            fill(atA.soonEqual, "1");
            copy(a, b);
            atA.setPrice("11");
        }
    }

    /** As a full copy of sync: the target keeps its replication ID. */
    private static void copy(LocalDeployment from, LocalDeployment to) {
        to.flushAll();
        String port = "" + to.primary().port();
        for (String key : keys(from, "*")) {
            from.primary().command("MIGRATE", to.primary().host(), port, key, "0", "10000", "COPY");
        }
    }

    private static void deleteTokens(LocalDeployment site) {
        keys(site, "lockstep:cache:*").forEach(key -> site.primary().command("UNLINK", key));
    }

    private static List<String> keys(LocalDeployment site, String pattern) {
        return ((List<?>) site.primary().command("KEYS", pattern))
                .stream().map(String::valueOf).toList();
    }

    /** One process, with the price in a cache of each kind. */
    private final class Instance implements AutoCloseable {
        private final FollowingPod pod;
        final ReadThrough<String, String> told;
        final ReadThrough<String, String> followed;
        final ReadThrough<String, String> soonEqual;

        Instance(LocalDeployment site) throws SQLException {
            pod = new FollowingPod(site.uri(), database.url);
            told = pod.cache("told", PRICE, TEXT.near(100, LEASE));
            followed = pod.cache("followed", PRICE, TEXT.follow("product(id)", FollowingPod.LONG_BOUND));
            soonEqual = pod.cache("soon", PRICE, TEXT.agreement(Agreement.SOON_EQUAL));
        }

        /** Reads both never-older caches until they hit. Each read must give the price. */
        void expect(String price) {
            assertThat(List.of(told.get("1"), followed.get("1"))).containsOnly(price);
            FollowingPod.awaitStatus(followed, FollowStatus::isProven);
            Pod.awaitHit(told, "1", price);
            Pod.awaitHit(followed, "1", price);
        }

        void setPrice(String price) throws SQLException {
            try (Connection transaction = database.open();
                    Statement update = transaction.createStatement()) {
                transaction.setAutoCommit(false);
                update.execute("update product set price = " + price);
                told.changing(transaction, "1");
                transaction.commit();
            }
            soonEqual.changed(List.of("1"));
            FollowingPod.awaitValue(followed, "1", price);
        }

        @Override
        public void close() {
            pod.close();
        }
    }
}
