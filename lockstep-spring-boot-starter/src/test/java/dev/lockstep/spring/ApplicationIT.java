package dev.lockstep.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.client.Lockstep;
import dev.lockstep.client.NotSentException;
import dev.lockstep.client.View;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import io.lettuce.core.RedisClient;
import io.lettuce.core.api.StatefulRedisConnection;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.boot.health.contributor.Status;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.dao.DataAccessException;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.core.ReactiveStringRedisTemplate;
import org.springframework.data.redis.core.RedisOperations;
import org.springframework.data.redis.core.SessionCallback;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.data.redis.listener.ChannelTopic;
import org.springframework.data.redis.listener.RedisMessageListenerContainer;

/** What an application gets by the starter alone, while servers die and come back. */
class ApplicationIT {

    @Tag("long")
    @Test
    void itStartsWithoutItsServerAndGoesOnWhenThatIsThere() {
        try (LocalDeployment server = LocalRedis.standalone().start()) {
            ApplicationContextRunner runner = Applications.runner(server);
            LocalServer only = server.primary();
            only.kill();
            runner.run(application -> {
                assertThat(application).hasNotFailed();
                Health health = application.getBean(HealthIndicator.class).health();
                assertThat(health.getStatus()).isEqualTo(Status.DOWN);

                only.restart();

                StringRedisTemplate template = application.getBean(StringRedisTemplate.class);
                template.opsForValue().set("a", "1"); // waits for the server
                assertThat(template.opsForValue().get("a")).isEqualTo("1");
                await().atMost(Duration.ofSeconds(10))
                        .until(() -> application
                                .getBean(HealthIndicator.class)
                                .health()
                                .getStatus()
                                .equals(Status.UP));
            });
        }
    }

    @Test
    void callsAndListenersOutliveThePrimaryThoughSpringsTimeoutIsShort() {
        try (LocalDeployment servers = LocalRedis.sentinel().start()) {
            Applications.runner(servers)
                    .withUserConfiguration(Listening.class)
                    .withPropertyValues("spring.data.redis.timeout=500ms", "lockstep.timeout=30s")
                    .run(application -> {
                        assertThat(application).hasNotFailed();
                        StringRedisTemplate template = application.getBean(StringRedisTemplate.class);
                        BlockingQueue<String> heard = application.getBean(Listening.class).heard;
                        template.convertAndSend("news", "before");
                        assertThat(heard.poll(10, TimeUnit.SECONDS)).isEqualTo("before");

                        servers.primary().kill();

                        template.opsForValue().set("a", "1");
                        assertThat(template.opsForValue().get("a")).isEqualTo("1");
                        await().atMost(Duration.ofSeconds(20)).until(() -> {
                            template.convertAndSend("news", "after");
                            return "after".equals(heard.poll(100, TimeUnit.MILLISECONDS));
                        });
                        SimpleMeterRegistry meters = new SimpleMeterRegistry();
                        application.getBean(MeterBinder.class).bindTo(meters);
                        assertThat(meters.get("lockstep.failovers")
                                        .functionCounter()
                                        .count())
                                .isEqualTo(1);
                        // The write counts as retried instead if it left before the client saw the loss.
                        assertThat(List.of("lockstep.calls.held", "lockstep.calls.retried"))
                                .anyMatch(name ->
                                        meters.get(name).functionCounter().count() > 0);
                    });
        }
    }

    @Test
    void reactiveCallsWorkToo() {
        try (LocalDeployment server = LocalRedis.standalone().start()) {
            Applications.runner(server).run(application -> {
                ReactiveStringRedisTemplate template = application.getBean(ReactiveStringRedisTemplate.class);
                assertThat(template.opsForValue()
                                .set("a", "1")
                                .then(template.opsForValue().increment("a"))
                                .block())
                        .isEqualTo(2);
                assertThat(template.opsForList()
                                .rightPush("l", "x")
                                .then(template.opsForList().leftPop("l", Duration.ofSeconds(5)))
                                .block())
                        .isEqualTo("x");
                AtomicReference<String> heard = new AtomicReference<>();
                var subscription =
                        template.listenToChannel("news").subscribe(message -> heard.set(message.getMessage()));
                await().atMost(Duration.ofSeconds(10)).until(() -> {
                    template.convertAndSend("news", "hello").block();
                    return "hello".equals(heard.get());
                });
                subscription.dispose();
            });
        }
    }

    @Tag("long")
    @ParameterizedTest
    @CsvSource({
        "enabled-protocols, TLSv1.2, TLSv1.3, tls-protocols",
        "ciphers, TLS_AES_256_GCM_SHA384, TLS_AES_128_GCM_SHA256, tls-ciphersuites"
    })
    void theProtocolsAndCiphersOfAnSslBundleApply(String option, String offered, String other, String setting) {
        try (LocalDeployment servers = LocalRedis.standalone().tls(true).start()) {
            servers.primary().command("CONFIG", "SET", setting, offered);
            var runner = Applications.runner()
                    .withPropertyValues(
                            "spring.data.redis.host=" + servers.primary().host(),
                            "spring.data.redis.port=" + servers.primary().port(),
                            "spring.data.redis.ssl.bundle=redis",
                            "spring.ssl.bundle.pem.redis.truststore.certificate=file:" + servers.caFile());
            String property = "spring.ssl.bundle.pem.redis.options." + option + "=";

            runner.withPropertyValues(property + offered)
                    .run(application -> assertThat(application
                                    .getBean(StringRedisTemplate.class)
                                    .hasKey("key"))
                            .isFalse());
            runner.withPropertyValues(property + other).run(application -> {
                var client =
                        application.getBean(LockstepConnectionFactory.class).lockstep();
                await().atMost(Duration.ofSeconds(30))
                        .untilAsserted(() -> assertThat(client.problem()).contains("TLS handshake"));
            });
        }
    }

    @Test
    void passwordsAndSslBundlesAreSpringsOwn() {
        try (LocalDeployment servers = LocalRedis.sentinel()
                .tls(true)
                .user("app", "s3cret")
                .sentinelPassword("other")
                .start()) {
            Applications.runner(servers)
                    .withPropertyValues(
                            "spring.data.redis.username=app",
                            "spring.data.redis.password=s3cret",
                            "spring.data.redis.sentinel.password=other",
                            "spring.data.redis.ssl.bundle=redis",
                            "spring.ssl.bundle.pem.redis.truststore.certificate=file:" + servers.caFile())
                    .run(application -> {
                        StringRedisTemplate template = application.getBean(StringRedisTemplate.class);
                        template.opsForValue().set("a", "1");
                        assertThat(template.opsForValue().get("a")).isEqualTo("1");
                        assertThat(template.getRequiredConnectionFactory()
                                        .getSentinelConnection()
                                        .masters())
                                .hasSize(1); // by Spring's own connection
                    });
        }
    }

    @Test
    void lockstepItselfIsABeanAndEndsWithTheApplication() {
        try (LocalDeployment server = LocalRedis.standalone().start()) {
            AtomicReference<View<String, String>> view = new AtomicReference<>();
            Applications.runner(server).run(application -> {
                view.set(application.getBean(Lockstep.class).primary());
                view.get().sync().set("a", "1");
                assertThat(application
                                .getBean(StringRedisTemplate.class)
                                .opsForValue()
                                .get("a"))
                        .isEqualTo("1");
            });
            assertThatThrownBy(() -> view.get().sync().get("a"))
                    .isInstanceOf(NotSentException.class)
                    .hasMessageContaining("closed");
        }
    }

    /** Rate limiters and others ask the factory for it. */
    @Test
    void aLibraryGetsTheClientOfLettuce() {
        try (LocalDeployment server = LocalRedis.standalone().start()) {
            Applications.runner(server).run(application -> {
                application.getBean(StringRedisTemplate.class).opsForValue().set("a", "1");
                RedisClient client = (RedisClient)
                        application.getBean(LettuceConnectionFactory.class).getRequiredNativeClient();
                try (StatefulRedisConnection<String, String> connection = client.connect()) {
                    assertThat(connection.sync().get("a")).isEqualTo("1");
                }
            });
        }
    }

    @Test
    void aCallThatFailsSaysWhatBecameOfIt() {
        try (LocalDeployment server = LocalRedis.standalone().start()) {
            Applications.runner(server)
                    .withPropertyValues("lockstep.timeout=300ms")
                    .run(application -> {
                        StringRedisTemplate template = application.getBean(StringRedisTemplate.class);
                        await().ignoreExceptions()
                                .until(() -> template.opsForValue().increment("a") > 0);
                        server.primary().kill();
                        await().atMost(Duration.ofSeconds(10))
                                .untilAsserted(() -> assertThatThrownBy(
                                                () -> template.opsForValue().increment("a"))
                                        .isInstanceOf(
                                                org.springframework.data.redis.RedisConnectionFailureException.class)
                                        .hasMessageContaining("was not"));
                        assertThatThrownBy(() -> application
                                        .getBean(ReactiveStringRedisTemplate.class)
                                        .opsForValue()
                                        .increment("a")
                                        .block())
                                .isInstanceOf(org.springframework.data.redis.RedisConnectionFailureException.class)
                                .hasMessageContaining("was not");
                    });
        }
    }

    @Tag("long")
    @Test
    void transactionsWaitForAClusterThatIsDown() {
        try (LocalDeployment cluster = LocalRedis.cluster().start()) {
            Applications.runner(cluster)
                    .withPropertyValues("lockstep.timeout=60s")
                    .run(application -> {
                        StringRedisTemplate template = application.getBean(StringRedisTemplate.class);
                        for (String key : List.of("a", "b", "c", "d")) { // in all of its shards
                            template.opsForValue().set(key, "1");
                        }
                        cluster.primary().kill();
                        CompletableFuture<Void> failover = CompletableFuture.runAsync(() -> List.of("a", "b", "c", "d")
                                .forEach(key -> template.opsForValue().set("{" + key + "}", "2")));
                        while (!failover.isDone()) {
                            for (String key : List.of("a", "b", "c", "d")) {
                                try {
                                    increment(template, key);
                                } catch (DataAccessException lostOnTheWay) {
                                    increment(template, key);
                                }
                            }
                        }
                        failover.join();
                    });
        }
    }

    private static void increment(StringRedisTemplate template, String key) {
        List<Object> results = template.execute(new SessionCallback<>() {
            @Override
            @SuppressWarnings("unchecked")
            public <K, V> List<Object> execute(RedisOperations<K, V> operations) {
                operations.watch((K) key);
                operations.multi();
                operations.opsForValue().increment((K) key);
                return operations.exec();
            }
        });
        assertThat(results).isNotNull();
    }

    /** Hears of news. */
    @Configuration(proxyBeanMethods = false)
    static class Listening {

        final BlockingQueue<String> heard = new LinkedBlockingQueue<>();

        @Bean
        RedisMessageListenerContainer listeners(RedisConnectionFactory factory) {
            RedisMessageListenerContainer container = new RedisMessageListenerContainer();
            container.setConnectionFactory(factory);
            container.addMessageListener((message, pattern) -> heard.add(message.toString()), new ChannelTopic("news"));
            return container;
        }
    }

    @Tag("long")
    @Test
    void aBlockingCommandAfterWatchGetsSpringsLongerTimeout() {
        try (LocalDeployment server = LocalRedis.standalone().start()) {
            Applications.runner(server)
                    .withPropertyValues("spring.data.redis.timeout=60s", "lockstep.timeout=4s")
                    .run(application -> {
                        byte[] key = {'k'};
                        try (var connection = application
                                .getBean(RedisConnectionFactory.class)
                                .getConnection()) {
                            connection.watch(key);
                            assertThat(connection.listCommands().bLPop(5, key)).isNullOrEmpty();
                            connection.multi();
                            connection.stringCommands().incr(key);
                            assertThat(connection.exec()).containsExactly(1L);
                        }
                    });
        }
    }
}
