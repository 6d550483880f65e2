package dev.lockstep.spring.internal.cache;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.spring.internal.connection.InterfaceProxy;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.cache.annotation.CacheEvict;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.context.annotation.Bean;
import org.springframework.data.redis.cache.RedisCacheManager;
import org.springframework.data.redis.cache.RedisCacheWriter;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.core.ReactiveStringRedisTemplate;
import org.springframework.data.redis.core.StringRedisTemplate;
import reactor.core.Disposable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** The callback of a reactive command can make a blocking call, as it can with Spring Data Redis alone. */
class ReactiveCallbacksIT {

    private static final Duration TIMEOUT = Duration.ofSeconds(20);

    static class Greetings {

        @Cacheable("greetings")
        public Mono<String> greet(String name) {
            return Mono.just("hello " + name);
        }

        @Cacheable(cacheNames = "greetings", key = "#name", sync = true)
        public Mono<String> load(String name, Mono<String> source) {
            return source;
        }

        @CacheEvict(cacheNames = "greetings", key = "#name")
        public Mono<String> forget(String name, Mono<String> update) {
            return update;
        }
    }

    static class StandardWriter {

        @Bean
        RedisCacheManager cacheManager(RedisConnectionFactory factory) {
            return RedisCacheManager.create(factory);
        }
    }

    static class CustomWriter {

        @Bean
        RedisCacheManager cacheManager(RedisConnectionFactory factory) {
            RedisCacheWriter standard = RedisCacheWriter.nonLockingRedisCacheWriter(factory);
            RedisCacheWriter custom = InterfaceProxy.of(
                    RedisCacheWriter.class,
                    (method, arguments) -> InterfaceProxy.invokeOn(standard, method, arguments));
            return RedisCacheManager.builder(custom).build();
        }
    }

    /** Delays the next reply, so that it cannot arrive before its callback is attached. */
    private static void delayReplies(LocalDeployment servers) {
        servers.primary().command("CLIENT", "PAUSE", "200");
    }

    @ParameterizedTest
    @CsvSource({"false, false", "true, false", "true, true"})
    void anOwnCacheManagerStoresAndEvictsTheValueOfAMono(boolean hasCustomWriter, boolean isExtended) {
        try (LocalDeployment servers = LocalRedis.standalone().start()) {
            CachesIT.shop(servers, "lockstep.caching.all-managers=" + isExtended)
                    .withUserConfiguration(Greetings.class, hasCustomWriter ? CustomWriter.class : StandardWriter.class)
                    .run(application -> {
                        Greetings greetings = application.getBean(Greetings.class);
                        var reactive = application.getBean(ReactiveStringRedisTemplate.class);
                        var blocking = application.getBean(StringRedisTemplate.class);
                        blocking.opsForValue().set("name", "Ada");

                        delayReplies(servers);
                        assertThat(greetings.greet("Ada").block(TIMEOUT)).isEqualTo("hello Ada");
                        await().until(() -> blocking.hasKey("greetings::Ada"));

                        delayReplies(servers);
                        greetings
                                .forget("Ada", reactive.opsForValue().get("name"))
                                .block(TIMEOUT);
                        await().until(() -> !blocking.hasKey("greetings::Ada"));
                    });
        }
    }

    @Test
    void callbacksOfValuesErrorsAndNearCacheLoadsCanBlock() {
        try (LocalDeployment servers = LocalRedis.standalone().start()) {
            CachesIT.shop(servers, "lockstep.near-cache.greetings.entries=100")
                    .withUserConfiguration(Greetings.class)
                    .run(application -> {
                        var reactive = application.getBean(ReactiveStringRedisTemplate.class);
                        var blocking = application.getBean(StringRedisTemplate.class);
                        Greetings greetings = application.getBean(Greetings.class);
                        blocking.opsForList().rightPushAll("names", "Ada", "Bob");
                        greetings.greet("Ada").block(TIMEOUT);
                        await().until(() -> blocking.hasKey("greetings::Ada"));

                        List<Flux<?>> replies = List.of(
                                reactive.opsForList().size("names").flux(),
                                reactive.opsForList().range("names", 0, -1),
                                reactive.opsForValue()
                                        .get("names")
                                        .onErrorReturn("WRONGTYPE")
                                        .flux(),
                                Flux.defer(() -> greetings.greet("Ada")));
                        for (Flux<?> reply : replies) {
                            delayReplies(servers);
                            assertThat(reply.map(any -> blocking.opsForList().size("names"))
                                            .blockLast(TIMEOUT))
                                    .isEqualTo(2);
                        }
                    });
        }
    }

    @Test
    void aSubscriberCanBlockWhicheverIoThreadServesItsConnection() {
        try (LocalDeployment servers = LocalRedis.standalone().start()) {
            CachesIT.shop(servers).run(application -> {
                var reactive = application.getBean(ReactiveStringRedisTemplate.class);
                var blocking = application.getBean(StringRedisTemplate.class);

                // New connections take the I/O threads in turn.
                for (int i = 0; i < Math.max(2, Runtime.getRuntime().availableProcessors()); i++) {
                    String channel = "news-" + i;
                    CompletableFuture<Long> count = reactive.listenToChannel(channel)
                            .map(message -> blocking.opsForValue().increment(channel))
                            .next()
                            .toFuture();
                    await().until(() -> blocking.convertAndSend(channel, "hello") > 0);
                    assertThat(count).succeedsWithin(TIMEOUT).isEqualTo(1L);
                }
            });
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void repliesKeepTheirOrder(boolean isCluster) {
        try (LocalDeployment servers =
                (isCluster ? LocalRedis.cluster().shards(2).replicas(0) : LocalRedis.standalone()).start()) {
            CachesIT.shop(servers).run(application -> {
                var values =
                        application.getBean(ReactiveStringRedisTemplate.class).opsForValue();
                Queue<Long> counts = new ConcurrentLinkedQueue<>();

                for (int i = 0; i < 5_000; i++) {
                    values.increment("count").subscribe(counts::add);
                }

                await().atMost(TIMEOUT).until(() -> counts.size() == 5_000);
                assertThat(List.copyOf(counts)).isSorted();
            });
        }
    }

    @Test
    void aRetryDoesNotWaitForTheLoadOfACancelledCall() {
        try (LocalDeployment servers = LocalRedis.standalone().start()) {
            CachesIT.shop(servers).withUserConfiguration(Greetings.class).run(application -> {
                Greetings greetings = application.getBean(Greetings.class);
                AtomicBoolean started = new AtomicBoolean();
                Disposable call = greetings
                        .load("Ada", Mono.<String>never().doOnSubscribe(any -> started.set(true)))
                        .subscribe();
                await().untilTrue(started);

                call.dispose();

                assertThat(greetings.load("Ada", Mono.just("retried")).block(TIMEOUT))
                        .isEqualTo("retried");
                assertThat(greetings.load("Ada", Mono.just("not cached")).block(TIMEOUT))
                        .isEqualTo("retried");
            });
        }
    }

    @Test
    void aClusterAcceptsAReadOnlyKeyBuffer() {
        try (LocalDeployment servers =
                LocalRedis.cluster().shards(2).replicas(0).start()) {
            CachesIT.shop(servers).run(application -> {
                ByteBuffer key = UTF_8.encode("count").asReadOnlyBuffer();

                Flux<Long> count = application
                        .getBean(ReactiveStringRedisTemplate.class)
                        .execute(connection -> connection.numberCommands().incr(key));

                assertThat(count.blockLast(TIMEOUT)).isEqualTo(1);
            });
        }
    }
}
