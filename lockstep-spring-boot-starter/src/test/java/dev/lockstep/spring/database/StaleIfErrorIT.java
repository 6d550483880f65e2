package dev.lockstep.spring.database;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.zaxxer.hikari.HikariDataSource;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.localdatabase.DatabasePair;
import dev.lockstep.localdatabase.DatabaseRoute;
import dev.lockstep.spring.internal.database.DatabaseCaches;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.cache.Cache;
import org.springframework.context.ConfigurableApplicationContext;

/** One property lets cached methods answer while the database is away. */
@Tag("long")
class StaleIfErrorIT {

    @Test
    void aHitDuringAnOutageDoesNotTouchThePool() {
        try (LocalDeployment redis = LocalRedis.standalone().start();
                DatabasePair pair = Shop.pair();
                GuardedPool pool = new GuardedPool()) {
            Shop.prepare(pair);
            DatabaseRoute route = pair.route();
            pool.setJdbcUrl(route.url());
            try (ConfigurableApplicationContext shop = Shop.start(
                    redis,
                    pool,
                    Shop.class,
                    "lockstep.cache.prices.database=never-older",
                    "lockstep.cache.prices.stale-if-error=5m",
                    "lockstep.cache.other.database=soon-equal",
                    "lockstep.cache.other.stale-if-error=5m")) {
                DatabaseCaches caches = shop.getBean(DatabaseCaches.class);
                assertThat(caches.caches().get("prices")).contains("stale-if-error 300 s");
                assertThat(caches.ineffectiveProperties()).containsOnlyKeys("lockstep.cache.other.stale-if-error");
                Shop.Prices prices = shop.getBean(Shop.Prices.class);
                Cache cache = Shop.cache(shop, "prices");
                Shop.fill(cache, 1, () -> prices.of(1));
                MeterRegistry meters = new SimpleMeterRegistry();
                shop.getBeansOfType(MeterBinder.class).values().forEach(binder -> binder.bindTo(meters));
                FunctionCounter staleHits = meters.get("lockstep.readthrough.stale.hits")
                        .tag("cache", "prices")
                        .functionCounter();

                route.cut();
                try {
                    pool.forbidden = Thread.currentThread();
                    // Also while the outage is still being noticed.
                    await().atMost(Duration.ofSeconds(30))
                            .pollInSameThread()
                            .pollInterval(Duration.ofMillis(1))
                            .until(() -> prices.of(1) == 10 && staleHits.count() > 0);
                    assertThat(prices.ofOnce(1)).isEqualTo(10);
                    assertThat(prices.ofInTransaction(1)).isEqualTo(10);
                    assertThat(prices.later(1).join()).isEqualTo(10);
                } finally {
                    pool.forbidden = null;
                    route.heal();
                }
            }
        }
    }

    private static final class GuardedPool extends HikariDataSource {

        volatile Thread forbidden;

        @Override
        public Connection getConnection() throws SQLException {
            assertThat(Thread.currentThread()).as("asks the pool").isNotSameAs(forbidden);
            return super.getConnection();
        }
    }
}
