package dev.lockstep.readthrough;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.zaxxer.hikari.HikariDataSource;
import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import java.sql.Connection;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** What readers get while values are reloaded before they expire. */
@Tag("long")
class RefreshIT {

    /** A value is due a tenth of a second to two seconds after it was loaded, and then has at least 18 left to live. */
    private static final CacheSpec<Integer> SPEC =
            CacheSpec.json(Integer.class).expiry(Duration.ofSeconds(20)).refreshAhead(Duration.ofMillis(17_900));

    private static final Duration LONG = Duration.ofSeconds(30);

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

    private static boolean isRefresh() {
        return Thread.currentThread().getName().equals("lockstep-refresh");
    }

    @ParameterizedTest
    @MethodSource("dev.lockstep.readthrough.TestDatabase#all")
    void nobodyWaitsAndNothingOldIsPut(TestDatabase database) throws Exception {
        ReadThroughIT.products(database);
        CountDownLatch loaded = new CountDownLatch(1);
        CountDownLatch changed = new CountDownLatch(1);
        Loader<Integer, Integer> slow = (connection, id) -> {
            Integer price = ReadThroughIT.price(connection, id);
            if (isRefresh()) {
                loaded.countDown();
                changed.await(LONG.toSeconds(), TimeUnit.SECONDS);
            }
            return price;
        };
        String name = "refreshed-" + database;
        try (HikariDataSource pool = database.pool(8);
                CachedDatabase one = CachedDatabase.of(redis, pool);
                CachedDatabase other = CachedDatabase.of(redis, pool)) {
            ReadThrough<Integer, Integer> prices = one.cache(name, slow, SPEC);
            ReadThrough<Integer, Integer> elsewhere =
                    other.cache(name, ReadThroughIT::price, SPEC.refreshAhead(Duration.ZERO));
            await().atMost(LONG).until(() -> prices.get(1) == 10 && loaded.getCount() == 0);
            await().atMost(LONG)
                    .until(() -> elsewhere.get(1) == 10 && elsewhere.stats().hits() > 0);
            assertThat(prices.stats().refreshes()).as("is still being loaded").isZero();

            try (Connection transaction = database.open()) {
                transaction.setAutoCommit(false);
                ReadThroughIT.setPrice(transaction, 1, 11);
                prices.changing(transaction, 1);
                transaction.commit();
            }
            assertThat(elsewhere.get(1)).isEqualTo(11);
            changed.countDown();
            await().atMost(LONG).until(() -> prices.stats().refreshes() == 1);
            assertThat(elsewhere.get(1)).isEqualTo(11);
            assertThat(prices.get(1)).isEqualTo(11);
        }
    }

    @ParameterizedTest
    @MethodSource("dev.lockstep.readthrough.TestDatabase#all")
    void oneProcessLoadsForAll(TestDatabase database) throws Exception {
        ReadThroughIT.products(database);
        AtomicInteger now = new AtomicInteger();
        AtomicInteger most = new AtomicInteger();
        Loader<Integer, Integer> counting = (connection, id) -> {
            if (isRefresh()) {
                most.accumulateAndGet(now.incrementAndGet(), Math::max);
                TimeUnit.MILLISECONDS.sleep(50); // longer than it takes to ask for it once more
                now.decrementAndGet();
            }
            return ReadThroughIT.price(connection, id);
        };
        try (HikariDataSource pool = database.pool(8);
                CachedDatabase one = CachedDatabase.of(redis, pool);
                CachedDatabase other = CachedDatabase.of(redis, pool)) {
            ReadThrough<Integer, Integer> prices = one.cache("counted-" + database, counting, SPEC);
            ReadThrough<Integer, Integer> elsewhere = other.cache("counted-" + database, counting, SPEC);
            await().atMost(LONG).pollInterval(Duration.ofMillis(1)).until(() -> {
                assertThat(prices.get(1)).isEqualTo(10);
                assertThat(elsewhere.get(1)).isEqualTo(10);
                return prices.stats().refreshes() + elsewhere.stats().refreshes() >= 2;
            });
            assertThat(most).hasValue(1);
        }
    }
}
