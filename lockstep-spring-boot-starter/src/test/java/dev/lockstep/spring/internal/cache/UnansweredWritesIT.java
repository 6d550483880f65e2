package dev.lockstep.spring.internal.cache;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.Link;
import dev.lockstep.local.LinkConnection;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/** A cache's caller sees no error, and no old entry stays, if the connection breaks before a write is answered. */
@Tag("long")
class UnansweredWritesIT {

    private static final Duration BOUND = Duration.ofSeconds(30);

    private final LocalDeployment redis = LocalRedis.standalone().links(true).start();
    private final LocalServer server = redis.primary();
    private final Link link = redis.clientLink(server);

    @AfterEach
    void stop() {
        redis.close();
    }

    private void withCache(String writer, String onFailure, Consumer<Cache> test) {
        CachesIT.shop(redis, "lockstep.caching.on-failure=" + onFailure, "lockstep.caching.timeout=30s")
                .withPropertyValues("lockstep.socket-timeout=30s") // only the test may break a connection
                .withUserConfiguration(Writers.class)
                .run(application -> {
                    application.getBean(Lockstep.class).primary().sync().ping();
                    test.accept(application.getBean(writer, CacheManager.class).getCache("prices"));
                });
    }

    /** Runs a call, and breaks its connection once the server has executed the command. */
    private void loseReply(String command, Consumer<Runnable> call) {
        CompletableFuture<Long> before = new CompletableFuture<>();
        CompletableFuture<Void> result = CompletableFuture.runAsync(
                () -> call.accept(() -> {
                    link.connections().forEach(LinkConnection::holdReplies);
                    before.complete(server.calls(command));
                }),
                task -> new Thread(task).start());
        await().atMost(BOUND).until(() -> before.isDone() && server.calls(command) > before.join());
        link.connections().forEach(LinkConnection::reset);
        assertThat(result).succeedsWithin(BOUND);
    }

    private boolean hasEntry() {
        return !server.command("EXISTS", "prices::apple", "tenant:prices::apple")
                .equals(0L);
    }

    @ParameterizedTest
    @CsvSource({"standard, load", "standard, fail", "counting, fail", "prefixing, load"})
    void aPutBecomesAnEviction(String writer, String onFailure) {
        withCache(writer, onFailure, cache -> {
            loseReply("set", holdReplies -> {
                holdReplies.run();
                cache.put("apple", "new");
            });

            assertThat(hasEntry()).isFalse();
        });
    }

    @ParameterizedTest
    @ValueSource(strings = {"load", "fail"})
    void aPutOnAnEventLoopBecomesAnEviction(String onFailure) {
        withCache("standard", onFailure, cache -> {
            loseReply("set", holdReplies -> {
                holdReplies.run();
                Mono.fromRunnable(() -> cache.put("apple", "new"))
                        .subscribeOn(Schedulers.parallel())
                        .block();
            });

            await().atMost(BOUND).until(() -> !hasEntry());
        });
    }

    @ParameterizedTest
    @CsvSource({"standard, fail", "counting, load", "prefixing, load"})
    void aSynchronizedLoadReturnsItsValue(String writer, String onFailure) {
        withCache(writer, onFailure, cache -> {
            loseReply(
                    "set",
                    holdReplies -> assertThat(cache.get("apple", () -> {
                                holdReplies.run();
                                return "loaded";
                            }))
                            .isEqualTo("loaded"));
            assertThat(hasEntry()).isFalse();

            loseReply(
                    "set",
                    holdReplies -> assertThat(cache.retrieve("apple", () -> {
                                        holdReplies.run();
                                        return CompletableFuture.completedFuture("loaded");
                                    })
                                    .join())
                            .isEqualTo("loaded"));
            assertThat(hasEntry()).isFalse();
        });
    }

    @Test
    void aLockingWritersLockIsReleased() {
        withCache("locking", "fail", cache -> {
            server.command("CLIENT", "PAUSE", "60000", "WRITE");
            CompletableFuture<Void> clear =
                    CompletableFuture.runAsync(cache::invalidate, task -> new Thread(task).start());
            await().atMost(BOUND)
                    .until(() ->
                            String.valueOf(server.command("INFO", "clients")).contains("blocked_clients:1"));
            link.connections().forEach(LinkConnection::holdReplies);
            server.command("CLIENT", "UNPAUSE");
            await().atMost(BOUND)
                    .until(() -> server.command("EXISTS", "prices~lock").equals(1L));

            link.connections().forEach(LinkConnection::reset);

            await().atMost(BOUND)
                    .until(() -> clear.isDone()
                            && server.command("EXISTS", "prices~lock").equals(0L));
        });
    }

    @Test
    void aPutThatTimesOutStaysIfRedisHasRunIt() {
        CachesIT.shop(redis, "lockstep.caching.timeout=1s")
                .withUserConfiguration(Writers.class)
                .run(application -> {
                    application.getBean(Lockstep.class).primary().sync().ping();
                    Cache cache =
                            application.getBean("standard", CacheManager.class).getCache("prices");
                    link.connections().forEach(LinkConnection::holdReplies);
                    cache.put("apple", "new");

                    link.connections().forEach(LinkConnection::release);

                    await().atMost(BOUND).until(() -> cache.get("apple") != null);
                });
    }

    @ParameterizedTest
    @CsvSource({"standard, fail", "prefixing, load"})
    void anEvictionIsRepeated(String writer, String onFailure) {
        withCache(writer, onFailure, cache -> {
            loseReply("del", holdReplies -> {
                holdReplies.run();
                cache.evict("apple");
            });

            assertThat(server.calls("del")).isEqualTo(2);
        });
    }
}
