package dev.lockstep.spring.internal.cache;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Duration;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.data.redis.RedisConnectionFailureException;

/** What caches do while servers die and come back. */
@Execution(ExecutionMode.SAME_THREAD)
@ExtendWith(OutputCaptureExtension.class)
@Tag("long")
class CacheFaultsIT {

    @BeforeEach
    void prices() {
        Products.PRICES.clear();
        Products.PRICES.put("apple", "1.00");
    }

    static Stream<Arguments> topologies() {
        return Stream.of(
                Arguments.of("sentinel", (Supplier<LocalRedis>) LocalRedis::sentinel),
                Arguments.of("cluster", (Supplier<LocalRedis>) LocalRedis::cluster));
    }

    @ParameterizedTest(name = "{0}")
    @MethodSource("topologies")
    void whatIsPutWhileThePrimaryDiesIsReadAfterwards(String name, Supplier<LocalRedis> plan) {
        try (LocalDeployment servers = plan.get().start()) {
            CachesIT.shop(servers, "lockstep.near-cache.prices.entries=1000").run(application -> {
                Products products = application.getBean(Products.class);
                for (int i = 0; i < 100; i++) {
                    products.change("fruit " + i, "old");
                }
                LocalServer primary = servers.primaries().get(0);
                primary.kill();
                for (int i = 0; i < 100; i++) {
                    products.change("fruit " + i, "new");
                    assertThat(products.price("fruit " + i)).isEqualTo("new");
                }
                products.allChanged();
                for (int i = 0; i < 100; i++) {
                    Products.PRICES.put("fruit " + i, "newest");
                }
                for (int i = 0; i < 100; i++) {
                    assertThat(products.price("fruit " + i)).isEqualTo("newest");
                    assertThat(products.priceLater("fruit " + i).join()).isEqualTo("newest");
                }
            });
        }
    }

    @Test
    void aFullRedisFailsNoCallAndKeepsNoOldValue() {
        try (LocalDeployment server = LocalRedis.standalone().start()) {
            CachesIT.shop(server).run(application -> {
                Products products = application.getBean(Products.class);
                products.change("apple", "old");
                server.primary().command("CONFIG", "SET", "maxmemory", "1");

                products.change("apple", "new");

                assertThat(products.price("apple")).isEqualTo("new");
                assertThat(products.priceOnce("apple")).isEqualTo("new");
                await().until(() -> server.primary().command("GET", "prices::apple") == null);
            });
        }
    }

    @Test
    void valuesAreLoadedWhileRedisIsAwayAndNothingOldIsSeenAfterwards(CapturedOutput output) {
        try (LocalDeployment server = LocalRedis.standalone().start()) {
            CachesIT.shop(
                            server,
                            "lockstep.caching.timeout=300ms",
                            "lockstep.timeout=1s",
                            "lockstep.near-cache.prices.entries=100")
                    .run(application -> {
                        Products products = application.getBean(Products.class);
                        SimpleMeterRegistry meters = CachesIT.meters(application);
                        Products.PRICES.put("pear", "1.00");
                        Products.PRICES.put("plum", "1.00");
                        for (String product : Products.PRICES.keySet()) {
                            products.price(product);
                        }
                        LocalServer only = server.primary();
                        only.pause(); // it will still have what it had

                        Products.PRICES.put("apple", "2.00");
                        await().atMost(Duration.ofSeconds(10))
                                .until(() -> products.price("apple").equals("2.00"));
                        int asked = products.asked();
                        for (int i = 0; i < 1000; i++) {
                            assertThat(products.price("apple")).isEqualTo("2.00");
                        }
                        assertThat(products.priceOnce("apple")).isEqualTo("2.00");
                        assertThat(products.priceLater("apple").join()).isEqualTo("2.00");
                        assertThat(products.priceLaterOnce("apple").join()).isEqualTo("2.00");
                        assertThat(products.asked() - asked).isEqualTo(1003);
                        products.change("pear", "2.00");
                        Products.PRICES.put("plum", "2.00");
                        products.changed("plum");
                        assertThat(meters.get("lockstep.cache.bypassed")
                                        .functionCounter()
                                        .count())
                                .isGreaterThanOrEqualTo(1003);
                        assertThat(output.toString().split("Caches bypass", -1)).hasSize(2);

                        only.resume();

                        await().atMost(Duration.ofSeconds(20))
                                .until(() -> output.toString().contains("Caches are using "));
                        for (String product : Products.PRICES.keySet()) {
                            assertThat(products.price(product)).isEqualTo("2.00");
                        }
                        int loaded = products.asked();
                        assertThat(products.price("apple")).isEqualTo("2.00");
                        assertThat(products.asked()).isEqualTo(loaded);
                    });
        }
    }

    @Test
    void allEntriesAreGoneThatWereToBeRemovedWhileRedisWasAway(CapturedOutput output) {
        try (LocalDeployment server = LocalRedis.standalone().start()) {
            CachesIT.shop(server, "lockstep.caching.timeout=300ms", "lockstep.timeout=1s")
                    .run(application -> {
                        Products products = application.getBean(Products.class);
                        products.price("apple");
                        LocalServer only = server.primary();
                        only.pause();
                        Products.PRICES.put("apple", "2.00");
                        products.allChanged();
                        assertThat(products.price("apple")).isEqualTo("2.00");
                        only.resume();
                        await().atMost(Duration.ofSeconds(20))
                                .until(() -> output.toString().contains("Caches are using "));
                        assertThat(products.price("apple")).isEqualTo("2.00");
                    });
        }
    }

    @Test
    void callsFailIfTheApplicationWantsThat() {
        try (LocalDeployment server = LocalRedis.standalone().start()) {
            CachesIT.shop(server, "lockstep.caching.on-failure=fail", "lockstep.timeout=300ms")
                    .run(application -> {
                        Products products = application.getBean(Products.class);
                        await().ignoreExceptions().until(() -> products.price("apple") != null);
                        server.primary().kill();
                        await().atMost(Duration.ofSeconds(10))
                                .untilAsserted(() -> assertThatThrownBy(() -> products.price("apple"))
                                        .isInstanceOf(RedisConnectionFailureException.class));
                    });
        }
    }

    @Test
    void anEntryThatWasOnlyReadWhileRedisWasAwayStaysIfItIsRight() {
        try (LocalDeployment server = LocalRedis.standalone().start()) {
            CachesIT.shop(server, "lockstep.caching.timeout=1s").run(application -> {
                Products products = application.getBean(Products.class);
                for (String fruit : new String[] {"apple", "pear", "plum", "fig"}) {
                    products.change(fruit, "1.00");
                }
                LocalServer only = server.primary();
                only.pause();
                Products.PRICES.put("fig", "2.00");
                products.price("apple");
                products.priceOnce("pear");
                products.priceLater("plum").join();
                products.price("fig");
                only.resume();

                await().atMost(Duration.ofSeconds(20))
                        .until(() -> Long.valueOf(0).equals(only.command("EXISTS", "prices::fig")));
                assertThat(only.command("EXISTS", "prices::apple", "prices::pear", "prices::plum"))
                        .isEqualTo(3L);
            });
        }
    }
}
