package dev.lockstep.readthrough;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.zaxxer.hikari.HikariDataSource;
import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.readthrough.internal.cache.store.RedisKey;
import java.sql.Connection;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Whether what is kept in a JVM is ever older than the database, when others change it. */
@Tag("long")
class NearIT {

    private static final Duration LEASE = Duration.ofMillis(50);
    private static final Duration LONG = Duration.ofSeconds(60);

    private static final CacheSpec<Long> FAR = CacheSpec.json(Long.class);
    private static final CacheSpec<Long> NEAR = FAR.near(100, LEASE);
    private static final CacheSpec<Long> ALL =
            NEAR.expiry(Duration.ofSeconds(5)).refreshAhead(Duration.ofSeconds(4));

    @ParameterizedTest
    @MethodSource("dev.lockstep.readthrough.TestDatabase#all")
    void isNeverOlder(TestDatabase database) throws Exception {
        try (LocalDeployment redis = LocalRedis.standalone().start();
                Shop shop = new Shop(database, redis.uri(), 2, NEAR)) {
            shop.open(2, 1);
            await().atMost(LONG)
                    .until(() -> shop.stats(0).nearHits() > 200 && shop.stats(1).nearHits() > 200);
            shop.closeAndCheck();
            System.out.println(shop.figures());
        }
    }

    /** The writers of the second program have no near cache, and learn from the gate that there is one. */
    @Test
    void isNeverOlderIfOthersHaveNone() throws Exception {
        try (LocalDeployment redis = LocalRedis.standalone().start();
                Shop shop = new Shop(TestDatabase.h2(), redis.uri(), List.of(NEAR, FAR))) {
            shop.open(2, 1);
            await().atMost(LONG).until(() -> shop.stats(0).nearHits() > 200);
            shop.closeAndCheck();
            assertThat(shop.stats(1).nearHits()).isZero();
            System.out.println(shop.figures());
        }
    }

    /** Whatever else happens to Redis, near caches and refreshes go on afterwards. */
    private static void goesOn(Shop shop) {
        ReadThroughStats before = shop.stats(0);
        await().atMost(LONG)
                .until(() -> shop.stats(0).nearHits() > before.nearHits() + 100
                        && shop.stats(0).refreshes() > before.refreshes());
    }

    @Test
    void isNeverOlderInASentinelGroupWhosePrimariesDie() throws Exception {
        TestDatabase database = TestDatabase.all().findFirst().orElseThrow();
        try (LocalDeployment redis = LocalRedis.sentinel().replicas(2).start();
                Shop shop = new Shop(database, redis.uri(), 2, ALL)) {
            shop.open(3, 1);
            for (int i = 0; i < 2; i++) {
                goesOn(shop);
                NeverOlderIT.failOver(redis, redis.primary());
            }
            goesOn(shop);
            System.out.println(shop.figures());
            shop.closeAndCheck();
        }
    }

    @Test
    void isNeverOlderInAClusterWhoseSlotsMove() throws Exception {
        TestDatabase database = TestDatabase.all().findFirst().orElseThrow();
        try (LocalDeployment redis = LocalRedis.cluster().shards(3).replicas(1).start();
                Shop shop = new Shop(database, redis.uri(), 2, ALL)) {
            shop.open(3, 1);
            for (int round = 0; round < 6; round++) {
                goesOn(shop);
                NeverOlderIT.move(redis, round);
            }
            NeverOlderIT.failOver(redis, redis.primary(RedisKey.of("item:~v2:0").slot()));
            goesOn(shop);
            System.out.println(shop.figures());
            shop.closeAndCheck();
        }
    }

    @ParameterizedTest
    @MethodSource("dev.lockstep.readthrough.TestDatabase#all")
    void aLoopOfEvictionsSuspendsNearCachesAndNoReadIsOlder(TestDatabase database) throws Exception {
        ReadThroughIT.products(database);
        CacheSpec<Integer> spec = CacheSpec.json(Integer.class).bypass(false);
        try (LocalDeployment servers = LocalRedis.standalone().start();
                HikariDataSource pool = database.pool(8);
                Connection connection = database.open();
                Lockstep readerRedis = Lockstep.connect(servers.uri());
                Lockstep writerRedis = Lockstep.connect(servers.uri());
                CachedDatabase readerDatabase = CachedDatabase.of(readerRedis, pool);
                CachedDatabase writerDatabase = CachedDatabase.of(writerRedis, pool)) {
            ReadThrough<Integer, Integer> writer = writerDatabase.cache("loop", ReadThroughIT::price, spec);
            ReadThrough<Integer, Integer> reader =
                    readerDatabase.cache("loop", ReadThroughIT::price, spec.near(100, LEASE));
            awaitNearHit(reader);

            AtomicInteger price = new AtomicInteger(100);
            Callable<?> changeAndRead = () -> {
                ReadThroughIT.setPrice(connection, 1, price.incrementAndGet());
                Changes changes = new Changes();
                changes.add(writer, List.of(1));
                changes.committed();
                return assertThat(reader.get(1)).isEqualTo(price.get());
            };
            await().atMost(LONG)
                    .pollInSameThread()
                    .pollInterval(Duration.ofMillis(1))
                    .until(() -> {
                        changeAndRead.call();
                        return writer.invalidator().leaseNanos() == 0;
                    });

            long nearHits = reader.stats().nearHits();
            for (int i = 0; i < 20; i++) {
                changeAndRead.call();
                assertThat(reader.get(1)).isEqualTo(price.get());
                assertThat(reader.get(2)).isEqualTo(20);
            }
            assertThat(reader.stats().nearHits()).isEqualTo(nearHits);

            awaitNearHit(reader);
            assertThat(writer.invalidator().leaseNanos()).isEqualTo(LEASE.toNanos());
            changeAndRead.call();
        }
    }

    private static void awaitNearHit(ReadThrough<Integer, Integer> prices) {
        long before = prices.stats().nearHits();
        await().atMost(LONG)
                .until(() -> prices.get(1) + prices.get(2) > 0 && prices.stats().nearHits() > before);
    }

    /** Nobody waits, so that another process sees it a little later. */
    @Test
    void isSoonEqual() throws Exception {
        TestDatabase database = TestDatabase.h2();
        ReadThroughIT.products(database);
        CacheSpec<Integer> soon =
                CacheSpec.json(Integer.class).agreement(Agreement.SOON_EQUAL).near(100, Duration.ofSeconds(30));
        try (LocalDeployment servers = LocalRedis.standalone().start();
                HikariDataSource pool = database.pool(8);
                Lockstep redis = Lockstep.connect(servers.uri());
                Lockstep otherRedis = Lockstep.connect(servers.uri());
                CachedDatabase one = CachedDatabase.of(redis, pool);
                CachedDatabase other = CachedDatabase.of(otherRedis, pool)) {
            ReadThrough<Integer, Integer> prices = one.cache("soon", ReadThroughIT::price, soon);
            ReadThrough<Integer, Integer> elsewhere = other.cache("soon", ReadThroughIT::price, soon);
            for (int price = 11; price < 14; price++) {
                long here = prices.stats().nearHits();
                long there = elsewhere.stats().nearHits();
                await().atMost(LONG)
                        .pollInterval(Duration.ofMillis(5))
                        .until(() -> prices.get(1) + elsewhere.get(1) > 0
                                && prices.stats().nearHits() > here
                                && elsewhere.stats().nearHits() > there);
                try (Connection connection = database.open()) {
                    ReadThroughIT.setPrice(connection, 1, price);
                }
                prices.changed(List.of(1));
                assertThat(prices.get(1)).isEqualTo(price);
                int expected = price;
                await().atMost(LONG).until(() -> elsewhere.get(1) == expected);
            }
        }
    }
}
