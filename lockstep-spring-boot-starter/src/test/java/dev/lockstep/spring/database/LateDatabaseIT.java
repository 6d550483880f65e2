package dev.lockstep.spring.database;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.readthrough.TestDatabase;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.transaction.support.TransactionTemplate;

/** An application that starts before its database, so that callers within transactions are the first to use a cache. */
@Tag("long")
class LateDatabaseIT {

    private static final int POOL = 10;

    @Test
    void callersThatHoldTheWholePoolDoNotWaitForIt() throws Exception {
        String other = TestDatabase.emptyOnServer();
        String url = other.replaceFirst("/test\\d+", "/late");
        ExecutorService threads = Executors.newFixedThreadPool(POOL);
        try (LocalDeployment redis = LocalRedis.standalone().start();
                ConfigurableApplicationContext shop = Shop.start(
                        redis,
                        url,
                        Shop.class,
                        "spring.datasource.hikari.connection-timeout=60000",
                        "lockstep.cache.prices.database=never-older",
                        "lockstep.database.create-tables=true")) {
            TestDatabase.runAt(other, "create database late");
            TestDatabase.runAt(url, Shop.products());
            Shop.Prices prices = shop.getBean(Shop.Prices.class);
            CyclicBarrier all = new CyclicBarrier(POOL);
            Runnable meet = () -> assertThat(catchThrowable(() -> all.await(30, TimeUnit.SECONDS)))
                    .isNull();
            List<Future<?>> callers = new ArrayList<>();
            for (int i = 1; i <= POOL; i++) {
                int id = i;
                callers.add(threads.submit(() -> shop.getBean(TransactionTemplate.class)
                        .executeWithoutResult(status -> {
                            meet.run();
                            assertThat(prices.of(id)).isEqualTo(10 * id);
                            assertThat(prices.ofOnce(id)).isEqualTo(10 * id);
                            assertThatThrownBy(() -> prices.changeWithoutTransaction(id, 1))
                                    .hasMessageContaining("not initialized yet");
                            meet.run();
                        })));
            }
            try {
                for (Future<?> caller : callers) {
                    assertThatThrownBy(() -> caller.get(30, TimeUnit.SECONDS)).hasMessageContaining("rolled back");
                }
            } finally {
                threads.shutdownNow();
            }
            Shop.fill(
                    Shop.cache(shop, "prices"),
                    1,
                    () -> assertThat(prices.of(1)).isEqualTo(10));
            prices.change(1, 11);
            assertThat(prices.of(1)).isEqualTo(11);
        }
    }
}
