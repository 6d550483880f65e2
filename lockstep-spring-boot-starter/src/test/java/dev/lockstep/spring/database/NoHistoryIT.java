package dev.lockstep.spring.database;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.EndpointKind;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalEndpoint;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.readthrough.TestDatabase;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.context.ConfigurableApplicationContext;

/** Database caches on an endpoint that shows no replication history. */
@Tag("long")
class NoHistoryIT {

    private static final Duration SOON = Duration.ofSeconds(60);

    private static ConfigurableApplicationContext start(LocalEndpoint endpoint, String database, String level) {
        return Shop.start(
                endpoint.host(),
                endpoint.port(),
                database,
                Shop.class,
                "lockstep.cache.prices.database=" + level,
                "lockstep.database.create-tables=true");
    }

    @Test
    void neverOlderFailsTheStartAndSoonEqualWorks() {
        String database = Shop.database();
        try (LocalDeployment redis = LocalRedis.standalone().start();
                LocalEndpoint endpoint = LocalEndpoint.like(EndpointKind.AZURE).start(redis.primary())) {
            try (ConfigurableApplicationContext shop = start(endpoint, database, "soon-equal")) {
                Shop.Prices prices = shop.getBean(Shop.Prices.class);
                Shop.fill(Shop.cache(shop, "prices"), 1, () -> prices.of(1));
                prices.change(1, 11);
                assertThat(prices.of(1)).isEqualTo(11);
            }

            // On a busy machine the first connection may take longer than a start waits for it.
            await().atMost(SOON)
                    .untilAsserted(() -> assertThatThrownBy(() ->
                                    start(endpoint, database, "never-older").close())
                            .hasStackTraceContaining(
                                    "lockstep.cache.prices.database=never-older: Cannot create a cache with the"
                                            + " consistency level never-older"));
        }
    }

    @Test
    void anApplicationThatHasStartedWithoutItsServersReadsTheDatabase() {
        String other = TestDatabase.emptyOnServer();
        String url = other.replaceFirst("/test\\d+", "/unborn");
        try (LocalDeployment redis = LocalRedis.standalone().start();
                LocalEndpoint endpoint = LocalEndpoint.like(EndpointKind.AZURE).start(redis.primary())) {
            LocalServer server = redis.primary();
            server.kill();
            try (ConfigurableApplicationContext shop = start(endpoint, url, "never-older")) {
                server.restart();
                await().atMost(SOON).until(() -> shop.getBean(Lockstep.class).problem() == null);
                TestDatabase.runAt(other, "create database unborn");
                TestDatabase.runAt(url, Shop.products());

                Shop.Prices prices = shop.getBean(Shop.Prices.class);
                assertThat(prices.of(1)).isEqualTo(10);
                prices.change(1, 11);
                assertThat(prices.of(1)).isEqualTo(11);
                TestDatabase.runAt(url, "update product set price = 12 where id = 1");
                assertThat(prices.of(1)).isEqualTo(12);
            }
        }
    }
}
