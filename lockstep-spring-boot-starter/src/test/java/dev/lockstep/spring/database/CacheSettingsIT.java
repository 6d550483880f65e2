package dev.lockstep.spring.database;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.spring.internal.database.DatabaseCaches;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.api.parallel.Isolated;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.cache.Cache;
import org.springframework.context.ConfigurableApplicationContext;

/** The properties of a database cache take effect, and are reported as such. */
@Tag("long")
@Isolated("it reads the log")
@Execution(ExecutionMode.SAME_THREAD)
class CacheSettingsIT {

    @Test
    @ExtendWith(OutputCaptureExtension.class)
    void aMissWaitsForAnotherLoadAsLongAsThePropertySays(CapturedOutput log) {
        try (LocalDeployment redis = LocalRedis.standalone().start();
                ConfigurableApplicationContext shop = Shop.start(
                        redis,
                        Shop.databaseInMemory(),
                        Shop.class,
                        "lockstep.cache.prices.database=soon-equal",
                        "lockstep.cache.prices.wait-for-others=73ms")) {
            Cache cache = Shop.cache(shop, "prices");
            Shop.fill(cache, 1, () -> shop.getBean(Shop.Prices.class).of(1));

            // The outer load holds the key until the inner read has given up waiting for it.
            assertThat(cache.get(2, () -> Shop.elsewhere(() -> cache.get(2, () -> 20))))
                    .isEqualTo(20);

            assertThat(log).contains("waited 73 ms for another caller");
        }
    }

    @Test
    void aSynchronizedLoadRunsOnceEvenIfItIsSlow() {
        try (LocalDeployment redis = LocalRedis.standalone().start();
                ConfigurableApplicationContext shop = Shop.start(
                        redis, Shop.databaseInMemory(), Shop.class, "lockstep.cache.prices.database=soon-equal")) {
            Cache cache = Shop.cache(shop, "prices");
            Shop.fill(cache, 1, () -> shop.getBean(Shop.Prices.class).of(1));
            AtomicInteger loads = new AtomicInteger();
            Callable<Integer> caller = () -> cache.get(2, () -> {
                loads.incrementAndGet();
                await().during(Duration.ofSeconds(3)).until(() -> loads.get() == 1); // past the default of 2 s
                return 20;
            });
            FutureTask<Integer> first = new FutureTask<>(caller);
            FutureTask<Integer> second = new FutureTask<>(caller);

            new Thread(first).start();
            await().atMost(Duration.ofMinutes(1)).until(() -> loads.get() == 1);
            new Thread(second).start();

            assertThat(first).succeedsWithin(Duration.ofMinutes(1)).isEqualTo(20);
            assertThat(second).succeedsWithin(Duration.ofMinutes(1)).isEqualTo(20);
            assertThat(loads).hasValue(1);
        }
    }

    @Test
    void theCacheOfALazyBeanCountsAsUsed() {
        try (LocalDeployment redis = LocalRedis.standalone().start();
                ConfigurableApplicationContext shop = Shop.start(
                        redis,
                        Shop.databaseInMemory(),
                        Shop.class,
                        "spring.main.lazy-initialization=true",
                        "lockstep.cache.prices.database=soon-equal",
                        "lockstep.cache.pirces.database=soon-equal")) {
            DatabaseCaches caches = shop.getBean(DatabaseCaches.class);

            assertThat(caches.caches().get("prices")).startsWith("soon-equal").doesNotContain("not used");
            assertThat(caches.caches().get("pirces")).contains("not used");
            assertThat(shop.getBeanFactory().containsSingleton("prices")).isFalse();
        }
    }
}
