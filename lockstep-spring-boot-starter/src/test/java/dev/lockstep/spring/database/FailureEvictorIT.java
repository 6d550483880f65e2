package dev.lockstep.spring.database;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.client.Lockstep;
import dev.lockstep.client.NoPrimaryException;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.readthrough.ReadThrough;
import dev.lockstep.readthrough.TestDatabase;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntConsumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.cache.Cache;
import org.springframework.cache.annotation.CacheEvict;
import org.springframework.cache.annotation.CachePut;
import org.springframework.cache.annotation.Caching;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionTemplate;

/** Methods that fail, and whose changes are committed nevertheless. */
@Tag("long")
class FailureEvictorIT {

    static class MailFailed extends Exception {}

    static class Warning extends RuntimeException {}

    static class Changes {

        private final JdbcTemplate jdbc;

        Changes(JdbcTemplate jdbc) {
            this.jdbc = jdbc;
        }

        private <T extends Exception> T raise(int id, T failure) {
            jdbc.update("update product set price = price + 1 where id = ?", id);
            return failure;
        }

        @CacheEvict({"prices", "plain"})
        @Transactional
        public void checked(int id) throws MailFailed {
            throw raise(id, new MailFailed());
        }

        @CacheEvict(cacheNames = "prices", key = "#id")
        @Transactional(noRollbackFor = Warning.class)
        public void warning(int id) {
            throw raise(id, new Warning());
        }

        @CacheEvict("prices")
        public void bare(int id) {
            throw raise(id, new Warning());
        }

        @CachePut(cacheNames = "prices", unless = "#result == null")
        @Transactional
        public Integer put(int id) throws MailFailed {
            throw raise(id, new MailFailed());
        }

        @Caching(
                evict = {
                    @CacheEvict(cacheNames = "prices", key = "#id + 1", condition = "#id < 0"),
                    @CacheEvict(cacheNames = "prices", condition = "#result > 0")
                })
        @Transactional
        public Integer conditions(int id) throws MailFailed {
            throw raise(id, new MailFailed());
        }

        @CacheEvict("prices")
        @Transactional
        public CompletableFuture<Integer> future(int id) {
            return CompletableFuture.failedFuture(raise(id, new MailFailed()));
        }

        @CacheEvict(cacheNames = "prices", allEntries = true)
        @Transactional
        public void all(int id) throws MailFailed {
            throw raise(id, new MailFailed());
        }

        @CachePut(cacheNames = "prices", key = "#result")
        @Transactional
        public Integer keyOfResult(int id, Exception failure) throws Exception {
            throw raise(id, failure);
        }
    }

    @Configuration(proxyBeanMethods = false)
    @Import(Changes.class)
    static class CacheFirst {}

    @Configuration(proxyBeanMethods = false)
    @EnableTransactionManagement(order = 0, proxyTargetClass = true)
    @Import(Changes.class)
    static class TransactionFirst {}

    @ParameterizedTest
    @CsvSource({"never-older, false", "never-older, true", "soon-equal, false"})
    void everyCommitReachesTheCacheAndNoRollbackDoes(String level, boolean transactionFirst) {
        try (LocalDeployment redis = LocalRedis.standalone().start();
                ConfigurableApplicationContext shop = Shop.start(
                        redis,
                        Shop.database(),
                        transactionFirst ? TransactionFirst.class : CacheFirst.class,
                        "spring.autoconfigure.exclude=" + Shop.JPA,
                        "lockstep.cache.prices.database=" + level,
                        "lockstep.database.create-tables=true")) {
            Shop.Prices prices = shop.getBean(Shop.Prices.class);
            Changes changes = shop.getBean(Changes.class);
            Cache cache = Shop.cache(shop, "prices");
            Shop.cache(shop, "plain").put(1, 1);
            TransactionTemplate outer = shop.getBean(TransactionTemplate.class);
            List<IntConsumer> exact = List.of(
                    id -> assertThatThrownBy(() -> changes.checked(id)).isInstanceOf(MailFailed.class),
                    id -> assertThatThrownBy(() -> changes.warning(id)).isInstanceOf(Warning.class),
                    id -> assertThatThrownBy(() -> changes.bare(id)).isInstanceOf(Warning.class),
                    id -> assertThatThrownBy(() -> changes.put(id)).isInstanceOf(MailFailed.class),
                    id -> assertThatThrownBy(() -> changes.conditions(id)).isInstanceOf(MailFailed.class),
                    id -> assertThatThrownBy(() -> changes.future(id).join()).hasCauseInstanceOf(MailFailed.class));
            List<IntConsumer> kinds = new ArrayList<>(exact);
            kinds.add(id -> assertThatThrownBy(() -> changes.all(id)).isInstanceOf(MailFailed.class));
            kinds.add(id -> assertThatThrownBy(() -> changes.keyOfResult(id, new MailFailed()))
                    .isInstanceOf(MailFailed.class));
            for (int round = 0; round < 2 * kinds.size(); round++) {
                int id = 1 + 2 * round;
                IntConsumer kind = kinds.get(round / 2);
                Shop.fill(cache, id, () -> prices.of(id));
                Shop.fill(cache, id + 1, () -> prices.of(id + 1));
                if (round % 2 == 0) {
                    kind.accept(id);
                } else {
                    outer.executeWithoutResult(status -> kind.accept(id));
                }
                assertThat(prices.of(id)).as("round %s", round).isEqualTo(10 * id + 1);
                assertThat(cache.get(id + 1) != null)
                        .as("another key is kept in round %s", round)
                        .isEqualTo(exact.contains(kind));
            }
            assertThat(Shop.cache(shop, "plain").get(1))
                    .as("in a cache of Spring's own")
                    .isNotNull();

            Shop.fill(cache, 99, () -> prices.of(99));
            assertThatThrownBy(() -> changes.keyOfResult(99, new Warning())).isInstanceOf(Warning.class);
            assertThat(cache.get(99, Integer.class)).isEqualTo(990);
        }
    }

    /** A never-older eviction fails only if neither Redis nor the gate can be changed. */
    private static ConfigurableApplicationContext startWithoutGate(LocalDeployment redis) {
        String database = Shop.database();
        ConfigurableApplicationContext shop = Shop.start(
                redis,
                database,
                Shop.class,
                "lockstep.cache.prices.database=never-older",
                "lockstep.database.create-tables=true",
                "lockstep.timeout=2s");
        TestDatabase.runAt(database, "drop table lockstep_gate");
        return shop;
    }

    @Test
    void anEvictionThatFailsIsNotAttemptedTwice() {
        try (LocalDeployment redis = LocalRedis.standalone().start();
                ConfigurableApplicationContext shop = startWithoutGate(redis)) {
            redis.primary().command("ACL", "SETUSER", "default", "-del");

            assertThatThrownBy(() -> shop.getBean(Shop.Prices.class).changeWithoutTransaction(1, 11))
                    .hasMessageContaining("NOPERM");

            assertThat(((ReadThrough<?, ?>) Shop.cache(shop, "prices").getNativeCache())
                            .stats()
                            .changes())
                    .isOne();
        }
    }

    @Test
    void anEvictionThatFailsAfterTheCommitDoesNotAdviseARetry() {
        try (LocalDeployment redis = LocalRedis.standalone().start();
                ConfigurableApplicationContext shop = startWithoutGate(redis)) {
            redis.primary().kill();
            await().until(() -> shop.getBean(Lockstep.class).problem() != null);

            assertThatThrownBy(() -> shop.getBean(Shop.Prices.class).changeWithoutTransaction(1, 11))
                    .isInstanceOf(NoPrimaryException.class)
                    .hasMessageContaining("do not retry the call")
                    .hasMessageNotContaining("safe");
        }
    }
}
