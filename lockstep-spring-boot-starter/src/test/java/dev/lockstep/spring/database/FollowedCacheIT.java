package dev.lockstep.spring.database;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.assertj.core.api.Assumptions.assumeThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.readthrough.TestDatabase;
import dev.lockstep.spring.internal.database.DatabaseCaches;
import java.io.IOException;
import java.time.Duration;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.boot.health.contributor.Status;
import org.springframework.cache.Cache;
import org.springframework.context.ConfigurableApplicationContext;

/** One property makes a cache follow the database's log. */
@Tag("long")
class FollowedCacheIT {

    private static final Duration PATIENCE = Duration.ofSeconds(40);

    @AutoClose
    private final LocalDeployment redis = LocalRedis.standalone().start();

    private final String database = Shop.database();

    private ConfigurableApplicationContext start(String rules, String more) {
        return Shop.start(
                redis,
                database,
                Shop.class,
                "lockstep.cache.prices.follow=" + rules,
                "lockstep.database.create-tables=true",
                more);
    }

    @Test
    void aChangeByPlainSqlArrivesAndHealthShowsTheProof() throws IOException {
        TestDatabase.runAt(database, "create table currency (id int primary key)");
        if (!Shop.ON_MYSQL) {
            TestDatabase.runAt(database, "create publication lockstep for table product, currency");
        }
        // No value expires during the test, so only the log can explain a new one.
        try (ConfigurableApplicationContext shop = start("product(id), currency(*)", "lockstep.follow.bound=10m")) {
            Shop.Prices prices = shop.getBean(Shop.Prices.class);
            HealthIndicator indicator = shop.getBean("redisHealthIndicator", HealthIndicator.class);
            await().atMost(PATIENCE).until(() -> indicator.health().toString().contains("confirmed in sync"));
            Shop.fill(Shop.cache(shop, "prices"), 1, () -> prices.of(1));
            Shop.fill(Shop.cache(shop, "prices"), 2, () -> prices.of(2));

            TestDatabase.runAt(database, "update product set price = 11 where id = 1");
            await().atMost(PATIENCE).until(() -> prices.of(1) == 11);
            assertThat(Shop.cache(shop, "prices").get(2)).isNotNull();

            prices.change(2, 21);
            assertThat(prices.of(2)).isEqualTo(21);

            TestDatabase.runAt(database, "insert into currency values (1)");
            await().atMost(PATIENCE).until(() -> indicator.health().toString().contains("last cache clear: table"));
            Health health = indicator.health();
            assertThat(health.getStatus()).isEqualTo(Status.UP);
            assertThat(health.getDetails().get("cache prices"))
                    .asString()
                    .contains("max staleness 600000 ms", "this process reads the change log")
                    .doesNotContain("annotation");
        }
    }

    @Test
    void aPatternKeepsTheValuesOfAnnotatedNamesBeyondTheBound() {
        if (!Shop.ON_MYSQL) {
            TestDatabase.runAt(database, "create publication lockstep for table product");
        }
        try (ConfigurableApplicationContext shop = Shop.start(
                redis,
                database,
                Shop.class,
                "lockstep.cache.[price*].follow=product(id)",
                "lockstep.database.create-tables=true",
                "lockstep.follow.bound=4s")) {
            Shop.Prices prices = shop.getBean(Shop.Prices.class);
            HealthIndicator indicator = shop.getBean("redisHealthIndicator", HealthIndicator.class);
            await().atMost(PATIENCE).until(() -> indicator.health().toString().contains("confirmed in sync"));
            Cache annotated = Shop.cache(shop, "prices");
            Cache ofTenant = Shop.cache(shop, "prices-acme");
            Shop.fill(annotated, 1, () -> prices.of(1));
            Shop.fill(ofTenant, 1, () -> ofTenant.get(1, () -> prices.loadDirectly(1)));

            await().atMost(PATIENCE).until(() -> ofTenant.get(1) == null);
            assertThat(annotated.get(1)).isNotNull();

            TestDatabase.runAt(database, "update product set price = 11 where id = 1");
            await().atMost(PATIENCE).until(() -> prices.of(1) == 11);
        }
    }

    @Tag("full")
    @Test
    void oneFailedStartPrintsTheSqlForAllCaches() {
        assumeThat(Shop.ON_MYSQL).as("only PostgreSQL has publications").isFalse();
        TestDatabase.runAt(database, "create table currency (id int)");
        String second = "lockstep.cache.[pri*].follow=product(id), currency(*)";
        Throwable failure = catchThrowable(() -> start("product(id)", second).close());

        TestDatabase.runAt(
                database,
                failure.getMessage().lines().filter(line -> line.endsWith(";")).toArray(String[]::new));

        try (ConfigurableApplicationContext shop = Shop.start(redis, database, Shop.class, second)) {
            assertThat(shop.getBean(DatabaseCaches.class).caches().get("pri*")).contains("covers [prices]");
        }
    }

    @Tag("full")
    @Test
    void healthTellsOfAMisspeltName() {
        if (!Shop.ON_MYSQL) {
            TestDatabase.runAt(database, "create publication lockstep for table product");
        }
        try (ConfigurableApplicationContext shop = start("product(id)", "lockstep.cache.price.follow=product(id)")) {
            assertThat(shop.getBean("redisHealthIndicator", HealthIndicator.class)
                            .health()
                            .getDetails()
                            .get("cache price"))
                    .asString()
                    .startsWith("not used by any annotation");
        }
    }

    @Tag("full")
    @ParameterizedTest
    @CsvSource({
        "products(id), unused=, products",
        "products(id), lockstep.cache.other.follow=typo(id), lockstep.cache.other.follow=typo(id)",
        "product, unused=, Expected",
        "product(id), lockstep.follow.bound=10, 'between 1 s and 1 h, but was 10 ms'",
        "product(id), lockstep.cache.prices.database=soon-equal, Remove lockstep.cache.prices.database=soon-equal",
        "product(id), lockstep.follow.username=nobody, lockstep.follow.username"
    })
    void aWrongSettingStopsTheStart(String rules, String more, String said) {
        assertThatThrownBy(() -> start(rules, more))
                .hasMessageContainingAll("lockstep.cache.prices.follow=" + rules, said);
    }

    @Tag("long")
    @Test
    void aWalLimitWithoutAUnitStopsTheStart() {
        assertThatThrownBy(() -> start("product(id)", "lockstep.follow.max-slot-wal-size=512"))
                .hasMessageContainingAll("at least 16 MB, but was 512 bytes", "lockstep.follow.max-slot-wal-size");
    }
}
