package dev.lockstep.spring.internal.cache;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.client.Durability;
import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import io.lettuce.core.ScriptOutputType;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiConsumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/** Caches of an application that reads from replicas, while its primary is frozen and no failover comes. */
@Tag("long")
@Timeout(120)
class CacheReplicaReadsIT {

    private static final Duration BOUND = Duration.ofSeconds(30);
    private static final String WAITING_EVICTIONS = "lockstep.caching.defer-evictions=false";

    private static void withFrozenPrimary(String timeout, String view, BiConsumer<Cache, LocalServer> test) {
        withFrozenPrimary(test, "lockstep.timeout=" + timeout, "lockstep.caching.timeout=20s", WAITING_EVICTIONS, view);
    }

    private static void withFrozenPrimary(BiConsumer<Cache, LocalServer> test, String... properties) {
        try (LocalDeployment redis =
                LocalRedis.sentinel().replicas(1).downAfter(Duration.ofHours(1)).start()) {
            CachesIT.shop(redis, properties).run(application -> {
                Lockstep lockstep = application.getBean(Lockstep.class);
                Cache cache = application.getBean(CacheManager.class).getCache("prices");
                await().atMost(BOUND).until(() -> lockstep.problem() == null);
                List.of("apple", "pear", "plum").forEach(fruit -> cache.put(fruit, "1"));
                lockstep.primary()
                        .within(BOUND)
                        .writing(Durability.allReplicas())
                        .sync()
                        .set("replicated", "1");
                assertThat(cache.get("missed before")).isNull();
                LocalServer primary = redis.primary();
                primary.pause();
                await().atMost(BOUND)
                        .until(() -> lockstep.problem() != null
                                && !lockstep.topology()
                                        .shards()
                                        .get(0)
                                        .primary()
                                        .reachable());
                test.accept(cache, primary);
            });
        }
    }

    @Test
    void anEvictionThatTimesOutMakesOnlyItsOwnKeyLoad() {
        withFrozenPrimary("2s", "lockstep.view=replica", (cache, primary) -> {
            cache.evict("apple");
            cache.evict("plum");

            await().during(Duration.ofMillis(500)).untilAsserted(() -> {
                assertThat(cache.get("apple")).isNull();
                assertThat(cache.get("plum")).isNull();
                assertThat(cache.get("pear", String.class)).isEqualTo("1");
            });
            primary.resume();
            await().atMost(BOUND)
                    .until(() -> Long.valueOf(0).equals(primary.command("EXISTS", "prices::apple", "prices::plum")));
        });
    }

    @Test
    void aLoadDoesNotWaitToBeStoredButAnEvictionStillWaits() {
        withFrozenPrimary("1h", "lockstep.view=primary-preferred", (cache, primary) -> {
            cache.put("missed before", "2");
            assertThat(cache.get("fig")).isNull();
            cache.put("fig", "2");
            assertThat(cache.retrieve("lime").join()).isNull();
            cache.put("lime", "2");
            assertThat(cache.get("kiwi", () -> "2")).isEqualTo("2");

            var eviction = inThread(() -> cache.evict("apple"));
            await().during(Duration.ofMillis(300)).until(() -> cache.get("pear") != null && !eviction.isDone());
            primary.resume();
            eviction.join();
            assertThat(cache.get("apple")).isNull();
        });
    }

    @Test
    void evictionsAreDeferredOnceTheTopologyHasShownNoPrimaryForTheTimeout() {
        withFrozenPrimary(
                (cache, primary) -> {
                    // The first ones wait for the primary.
                    AtomicInteger keys = new AtomicInteger();
                    CompletableFuture<Void> anyReturned = new CompletableFuture<>();
                    await().atMost(BOUND).pollInterval(Duration.ofMillis(300)).until(() -> {
                        inThread(() -> cache.evict(keys.incrementAndGet())).thenAccept(anyReturned::complete);
                        return anyReturned.isDone();
                    });

                    assertDeferred(cache, primary, () -> cache.evict("apple"));
                },
                "lockstep.timeout=1h",
                "lockstep.caching.timeout=1s",
                "lockstep.view=session",
                WAITING_EVICTIONS);
    }

    @ParameterizedTest
    @ValueSource(strings = {"evict", "put", "clear"})
    void theFirstChangeIsDeferred(String change) {
        withFrozenPrimary(
                (cache, primary) -> assertDeferred(cache, primary, () -> {
                    switch (change) {
                        case "evict" -> cache.evict("apple");
                        case "put" -> cache.put("apple", "2");
                        default -> cache.clear();
                    }
                }),
                "lockstep.timeout=1h",
                "lockstep.caching.timeout=1s",
                "lockstep.view=session");
    }

    private static void assertDeferred(Cache cache, LocalServer frozenPrimary, Runnable changeOfApple) {
        assertThat(inThread(changeOfApple)).succeedsWithin(BOUND);
        assertThat(cache.get("apple")).isNull();
        frozenPrimary.resume();
        // A put that reached the frozen primary may stay. Serialized, a string ends with its text.
        await().atMost(BOUND)
                .until(() -> !String.valueOf(frozenPrimary.command("GET", "prices::apple"))
                        .endsWith("1"));
    }

    private static CompletableFuture<Void> inThread(Runnable call) {
        return CompletableFuture.runAsync(call, task -> new Thread(task).start());
    }

    @Test
    void otherThreadsSeeTheChangesOfAReactiveCaller() {
        withFrozenPrimary("1h", "lockstep.view=session", (cache, primary) -> {
            Mono.fromRunnable(() -> {
                        cache.evict("apple");
                        cache.put("pear", "2");
                    })
                    .subscribeOn(Schedulers.parallel())
                    .block();

            assertThat(cache.retrieve("apple").join()).isNull();
            cache.put("apple", "loaded"); // must not queue behind the eviction
            assertThat(cache.get("apple")).isNull();
            assertThat(cache.get("pear", String.class)).isEqualTo("2");
            assertThat(cache.get("plum", String.class)).isEqualTo("1");
        });
    }

    @ParameterizedTest(name = "sync: {0}")
    @ValueSource(booleans = {false, true})
    void aReadThatOnlyOneCallerMustWaitForLeavesTheOthersTheirHits(boolean sync) {
        try (LocalDeployment redis =
                LocalRedis.sentinel().replicas(1).downAfter(Duration.ofHours(1)).start()) {
            CachesIT.shop(redis, "lockstep.view=session", "lockstep.timeout=5s", "lockstep.durability.replicas=1")
                    .run(application -> {
                        Lockstep lockstep = application.getBean(Lockstep.class);
                        Cache cache = application.getBean(CacheManager.class).getCache("prices");
                        cache.put("pear", "1");
                        redis.primary().kill();
                        await().atMost(BOUND).until(() -> lockstep.problem() != null);
                        var script = lockstep.session()
                                .within(Duration.ofSeconds(4))
                                .async()
                                .eval("return 1", ScriptOutputType.INTEGER);

                        Callable<String> loader = () -> {
                            cache.evict("plum"); // keeps the outage open
                            await().atMost(BOUND).until(script::isDone);
                            return "1";
                        };
                        if (sync) {
                            cache.get("pear", loader);
                        } else {
                            assertThat(cache.get("pear")).isNull();
                            cache.put("pear", loader.call());
                        }

                        assertThat(cache.get("pear", String.class)).isEqualTo("1");
                        cache.put("pear", "2");
                        assertThat(cache.get("pear")).isNull();
                    });
        }
    }
}
