package dev.lockstep.spring.database;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.spring.internal.support.report.LockstepHealth;
import java.util.Objects;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.diagnostics.FailureAnalyzer;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.io.support.SpringFactoriesLoader;
import org.springframework.jdbc.core.JdbcTemplate;

/** The cache properties of production stay in place while an application's tests change the database or turn caching off. */
@Tag("long")
class ApplicationTestsIT {

    @AutoClose
    private final LocalDeployment redis = LocalRedis.standalone().start();

    private ConfigurableApplicationContext start(String property) {
        return Shop.start(
                redis,
                Shop.databaseInMemory(),
                Shop.class,
                "lockstep.database.create-tables=true",
                "lockstep.cache.prices.follow=product(id)",
                "lockstep.near-cache.other.entries=10",
                property);
    }

    @Test
    void withoutCachingThePropertiesAreIgnored() {
        try (ConfigurableApplicationContext shop = start("spring.cache.type=none")) {
            Shop.Prices prices = shop.getBean(Shop.Prices.class);
            prices.of(1);
            prices.change(1, 7);

            assertThat(prices.of(1)).isEqualTo(7);
            assertThat(LockstepHealth.of(shop).details())
                    .containsKey("ignored lockstep.cache.prices")
                    .doesNotContainKey("cache prices");
        }
    }

    @Test
    void onH2AFollowedValueLivesAtMostTheBound() {
        try (ConfigurableApplicationContext shop = start("lockstep.follow.bound=2s")) {
            Shop.Prices prices = shop.getBean(Shop.Prices.class);
            Shop.fill(Shop.cache(shop, "prices"), 1, () -> prices.of(1));

            shop.getBean(JdbcTemplate.class).update("update product set price = 7");

            await().until(() -> prices.of(1) == 7);
            assertThat(LockstepHealth.of(shop).details().get("cache prices")).contains("H2 has no change log");
        }
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "spring.cache.type=simple",
                "spring.datasource.hikari.maximum-pool-size=1",
                "lockstep.cache.prices.data-source=missing",
                "lockstep.database.create-tables=false"
            })
    void anyOtherRefusalNamesTheWayOut(String property) {
        assertThatThrownBy(() -> start(property)).hasMessageContaining("lockstep.enabled=false");
    }

    @Test
    void springBootReportsARefusalWithoutAStackTrace() {
        Throwable failure = catchThrowable(() -> start("lockstep.database.create-tables=false"));

        assertThat(
                        SpringFactoriesLoader.forDefaultResourceLocation()
                                .load(FailureAnalyzer.class, (type, name, needsArguments) -> {})
                                .stream()
                                .map(analyzer -> analyzer.analyze(failure))
                                .filter(Objects::nonNull)
                                .findFirst())
                .hasValueSatisfying(
                        analysis -> assertThat(analysis.getDescription()).contains("create-tables=true"));
    }
}
