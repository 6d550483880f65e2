package dev.lockstep.spring.database;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.zaxxer.hikari.HikariDataSource;
import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.local.internal.log.LogLines;
import dev.lockstep.readthrough.ReadThrough;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.cache.Cache;
import org.springframework.cache.annotation.CacheEvict;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.jdbc.CannotGetJdbcConnectionException;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/** Evictions that no lock of a transaction protects. */
@Tag("long")
class EvictionsAfterCommitIT {

    static class Catalog {
        @CacheEvict({"c1", "c2", "c3", "c4", "c5", "c6", "c7", "c8", "c9", "c10", "c11", "c12"})
        public void changed(int id) {}
    }

    @AutoClose
    private final LocalDeployment redis = LocalRedis.standalone().start();

    private ConfigurableApplicationContext startSoonEqual() {
        return Shop.start(redis, Shop.databaseInMemory(), Shop.class, "lockstep.cache.prices.database=soon-equal");
    }

    @ParameterizedTest
    @ValueSource(strings = {"key", "key in a transaction", "all"})
    void aFailedSoonEqualEvictionIsRetried(String what) {
        try (ConfigurableApplicationContext shop = startSoonEqual()) {
            Shop.Prices prices = shop.getBean(Shop.Prices.class);
            Cache cache = Shop.cache(shop, "prices");
            Shop.fill(cache, 1, () -> prices.of(1));
            ReadThrough<Object, ?> inRedis = asReadThrough(cache);
            redis.primary().command("ACL", "SETUSER", "default", "-del");

            switch (what) {
                case "key" -> prices.changeWithoutTransaction(1, 11);
                case "all" -> prices.raiseAll();
                default ->
                    new TransactionTemplate(shop.getBean(PlatformTransactionManager.class))
                            .executeWithoutResult(status -> prices.change(1, 11));
            }

            assertThat(inRedis.peek("1").value()).isEqualTo(10);
            assertThat(prices.of(1))
                    .as("in the process that has deferred the eviction")
                    .isEqualTo(11);
            redis.primary().command("ACL", "SETUSER", "default", "+del");
            await().until(() -> !inRedis.peek("1").isFound());
            Shop.fill(cache, 1, () -> prices.of(1));
            assertThat(cache.get(1, Integer.class)).isEqualTo(11);
        }
    }

    @Test
    void evictionsPrecedeTheApplicationsCallbacksAndOutlastARollback() {
        try (ConfigurableApplicationContext shop = startSoonEqual()) {
            Shop.Prices prices = shop.getBean(Shop.Prices.class);
            Cache cache = Shop.cache(shop, "prices");
            TransactionTemplate transaction = shop.getBean(TransactionTemplate.class);
            Shop.fill(cache, 1, () -> prices.of(1));
            Shop.fill(cache, 2, () -> prices.of(2));
            AtomicInteger afterCommit = new AtomicInteger();

            transaction.executeWithoutResult(status -> {
                TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
                    @Override
                    public void afterCommit() {
                        afterCommit.set(Shop.elsewhere(() -> prices.of(1)));
                    }
                });
                prices.change(1, 11);
            });
            transaction.executeWithoutResult(status -> {
                cache.evict(2);
                status.setRollbackOnly();
            });

            assertThat(afterCommit).hasValue(11);
            assertThat(cache.get(2)).isNull();
        }
    }

    @Test
    void aMethodThatGetsNoConnectionEvictsNothing() {
        try (ConfigurableApplicationContext shop = startSoonEqual()) {
            Shop.Prices prices = shop.getBean(Shop.Prices.class);
            Shop.fill(Shop.cache(shop, "prices"), 1, () -> prices.of(1));
            shop.getBean(HikariDataSource.class).close();

            assertThatThrownBy(() -> prices.changeWithoutTransaction(1, 11))
                    .isInstanceOf(CannotGetJdbcConnectionException.class);

            assertThat(prices.of(1)).isEqualTo(10);
        }
    }

    @SuppressWarnings("unchecked")
    private static ReadThrough<Object, ?> asReadThrough(Cache cache) {
        return (ReadThrough<Object, ?>) cache.getNativeCache();
    }

    @Test
    void aSoonEqualEvictionOutlastsAnOutage() {
        try (ConfigurableApplicationContext shop = startSoonEqual()) {
            Shop.Prices prices = shop.getBean(Shop.Prices.class);
            Cache cache = Shop.cache(shop, "prices");
            Shop.fill(cache, 1, () -> prices.of(1));
            Shop.fill(cache, 2, () -> prices.of(2));
            LocalServer server = redis.primary();
            server.pause();
            await().until(() ->
                    prices.of(3) == 30 && shop.getBean(Lockstep.class).problem() != null);

            prices.change(1, 11);
            server.resume();

            await().until(() -> asReadThrough(cache).peek("2").isFound()
                    && !asReadThrough(cache).peek("1").isFound());
        }
    }

    /** Twelve waits of 50 ms in a row would count as a loop, which suspends the near caches. */
    @Test
    void theEvictionsOfOneCallShareOneWait() {
        try (ConfigurableApplicationContext shop = Shop.start(
                        redis,
                        Shop.databaseInMemory(),
                        Shop.class,
                        "spring.main.sources=" + Catalog.class.getName(),
                        "lockstep.database.create-tables=true",
                        "lockstep.cache.[c*].database=never-older",
                        "lockstep.near-cache.[c*].entries=100");
                LogLines log = new LogLines("dev.lockstep.readthrough")) {
            Cache cache = Shop.cache(shop, "c12");
            await().pollInSameThread()
                    .until(() -> cache.get(1, () -> 1) == 1
                            && asReadThrough(cache).stats().nearHits() > 0);

            shop.getBean(Catalog.class).changed(1);

            assertThat(cache.get(1)).isNull();
            assertThat(log.hasLineWith("cache 'c' ", "waits")).isTrue();
            assertThat(log.hasLineWith("cache 'c' ", "in a loop without a transaction"))
                    .isFalse();
        }
    }
}
