package dev.lockstep.spring.internal.connection.setup;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.spring.Applications;
import dev.lockstep.spring.LockstepConnectionFactory;
import io.lettuce.core.ClientOptions;
import io.lettuce.core.SslOptions;
import io.lettuce.core.TimeoutOptions;
import io.lettuce.core.protocol.ProtocolVersion;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.api.parallel.Isolated;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.core.Ordered;
import org.springframework.dao.DataAccessException;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.core.ReactiveStringRedisTemplate;
import org.springframework.data.redis.core.RedisCallback;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.data.redis.core.script.RedisScript;
import reactor.core.publisher.Flux;

/** However an application comes by its factory, it has Lockstep, or the log says what it does not have. */
@Tag("long")
@Isolated("it reads the log")
@Execution(ExecutionMode.SAME_THREAD)
@ExtendWith(OutputCaptureExtension.class)
class FactoryReplacerIT {

    @AutoClose
    private static final LocalDeployment REDIS = LocalRedis.standalone().start();

    private static RedisStandaloneConfiguration server() {
        return new RedisStandaloneConfiguration(
                REDIS.primary().host(), REDIS.primary().port());
    }

    record Tokens(StringRedisTemplate template) implements BeanPostProcessor {}

    static class OtherDatabase implements BeanPostProcessor, Ordered {
        @Override
        public Object postProcessBeforeInitialization(Object bean, String name) {
            if (bean instanceof LettuceConnectionFactory factory) {
                factory.getStandaloneConfiguration().setDatabase(5);
            }
            return bean;
        }

        @Override
        public int getOrder() {
            return 0;
        }
    }

    @Test
    void aFactoryThatAPostProcessorNeedsIsExchangedAfterOthersHaveSetItUp() {
        Applications.runner(REDIS)
                .withBean(Tokens.class)
                .withBean(OtherDatabase.class)
                .run(application -> {
                    StringRedisTemplate template =
                            application.getBean(Tokens.class).template();
                    assertThat(template.getConnectionFactory()).isInstanceOf(LockstepConnectionFactory.class);
                    template.opsForValue().set("token", "x");
                });
        assertThat(REDIS.primary().command("INFO", "keyspace")).asString().contains("db5:keys=1");
        await("closed with the application")
                .until(() -> !String.valueOf(REDIS.primary().command("CLIENT", "LIST"))
                        .contains(" db=5 "));
    }

    @Test
    void aFactoryThatNoProcessorSeesIsNamed(CapturedOutput log) {
        Applications.runner()
                .withInitializer(context ->
                        context.getBeanFactory().registerSingleton("finished", new LettuceConnectionFactory(server())))
                .run(application -> assertThat(log).contains("finished: does not use Lockstep", "@Bean"));
    }

    @Test
    void anAdditionalFactoryForAReplicaReadsOnceItsServerIsUp(CapturedOutput log) {
        try (LocalDeployment group = LocalRedis.standalone().replicas(1).start()) {
            LocalServer replica = group.replicas().get(0);
            replica.kill();
            Applications.runner()
                    .withBean(
                            "writer",
                            LettuceConnectionFactory.class,
                            () -> factoryFor(group.primary()),
                            definition -> definition.setPrimary(true))
                    .withBean("queue", LettuceConnectionFactory.class, () -> factoryFor(REDIS.primary()))
                    .withBean("reader", LettuceConnectionFactory.class, () -> factoryFor(replica))
                    .run(application -> {
                        var reader =
                                new StringRedisTemplate(application.getBean("reader", LettuceConnectionFactory.class));
                        application
                                .getBean(StringRedisTemplate.class)
                                .opsForValue()
                                .set("price", "70");

                        replica.restart();
                        await().atMost(Duration.ofSeconds(60))
                                .until(() -> "70".equals(reader.opsForValue().get("price")));
                        assertThat(application.getBeansOfType(LockstepConnectionFactory.class))
                                .containsOnlyKeys("writer", "queue", "reader");
                        assertThat(log).contains("the address leads to a replica");
                    });
        }
    }

    private static LettuceConnectionFactory factoryFor(LocalServer server) {
        return new LettuceConnectionFactory(server.host(), server.port());
    }

    @Test
    void commandsUseAPinnedProtocol() {
        var pinned = LettuceClientConfiguration.builder()
                .clientOptions(ClientOptions.builder()
                        .protocolVersion(ProtocolVersion.RESP2)
                        .build())
                .build();
        Applications.runner()
                .withBean(LettuceConnectionFactory.class, () -> new LettuceConnectionFactory(server(), pinned))
                .run(application -> {
                    StringRedisTemplate template = application.getBean(StringRedisTemplate.class);
                    template.opsForZSet().add("pinned", "a", 1);
                    byte[][] arguments = Stream.of("pinned", "0", "-1", "WITHSCORES")
                            .map(text -> text.getBytes(UTF_8))
                            .toArray(byte[][]::new);

                    Object reply = template.execute(
                            (RedisCallback<Object>) connection -> connection.execute("ZRANGE", arguments));

                    assertThat((List<?>) reply).hasSize(2); // RESP3 has one pair
                });
    }

    @Test
    void optionsThatWouldFailFastAreNamedWithTheWayOut(CapturedOutput log) {
        Applications.runner(REDIS)
                .withPropertyValues("spring.data.redis.timeout=300ms")
                .run(application -> assertThat(log)
                        .doesNotContain("spring.data.redis.timeout", "the Lettuce options", "does not use Lockstep"));
        var hasty = LettuceClientConfiguration.builder()
                .commandTimeout(Duration.ofMillis(200))
                .clientOptions(ClientOptions.builder()
                        .disconnectedBehavior(ClientOptions.DisconnectedBehavior.REJECT_COMMANDS)
                        .autoReconnect(false)
                        .requestQueueSize(10)
                        .timeoutOptions(TimeoutOptions.enabled(Duration.ofMillis(200)))
                        .build())
                .build();
        Applications.runner()
                .withBean(LettuceConnectionFactory.class, () -> new LettuceConnectionFactory(server(), hasty))
                .run(application -> assertThat(log)
                        .containsSubsequence(
                                "disconnectedBehavior",
                                "autoReconnect",
                                "requestQueueSize",
                                "timeoutOptions",
                                "lockstep.key-timeout"));
    }

    @Tag("long")
    @Test
    void theClientCertificateIsSentWithoutPeerVerification() {
        try (LocalDeployment redis = LocalRedis.standalone().tls(true).start()) {
            redis.primary().command("CONFIG", "SET", "tls-auth-clients", "yes");
            Path certificate = redis.caFile().resolveSibling("server.crt");
            SslOptions identity = SslOptions.builder()
                    .keyManager(
                            certificate.toFile(),
                            certificate.resolveSibling("server.key").toFile(),
                            null)
                    .build();
            var unverified = LettuceClientConfiguration.builder()
                    .clientOptions(ClientOptions.builder().sslOptions(identity).build())
                    .useSsl()
                    .disablePeerVerification()
                    .build();
            var server = new RedisStandaloneConfiguration(
                    "127.0.0.1", redis.primary().port());
            Applications.runner()
                    .withBean(LettuceConnectionFactory.class, () -> new LettuceConnectionFactory(server, unverified))
                    .run(application -> {
                        assertThat(application.getBean(LettuceConnectionFactory.class))
                                .isInstanceOf(LockstepConnectionFactory.class);
                        assertThat(application
                                        .getBean(StringRedisTemplate.class)
                                        .opsForValue()
                                        .increment("a"))
                                .isEqualTo(1);
                    });
        }
    }

    @Test
    void theKeepAliveTimeoutIsAProperty(CapturedOutput log) {
        Applications.runner(REDIS)
                .withPropertyValues("lockstep.keep-alive-timeout=1m")
                .run(application -> assertThat(log).contains("keepAliveTimeout=60000ms"));
    }

    @Test
    void closingAConnectionStopsItsConsumer() {
        Applications.runner(REDIS).run(application -> {
            var connection = application.getBean(LettuceConnectionFactory.class).getConnection();
            var job = CompletableFuture.runAsync(() -> connection.listCommands().bLPop(0, new byte[] {'q'}));
            await().until(() ->
                    String.valueOf(REDIS.primary().command("CLIENT", "LIST")).contains("cmd=blpop"));

            connection.close();

            assertThatThrownBy(() -> job.get(20, TimeUnit.SECONDS)).hasCauseInstanceOf(DataAccessException.class);
            await().until(() ->
                    !String.valueOf(REDIS.primary().command("CLIENT", "LIST")).contains("cmd=blpop"));
        });
    }

    @Test
    void oneUseOfRedisFailsFast(CapturedOutput log) {
        try (LocalDeployment redis = LocalRedis.standalone().start()) {
            Applications.runner(redis)
                    .withPropertyValues("lockstep.key-timeout.[request_rate_limiter]=300ms", "lockstep.timeout=1s")
                    .run(application -> {
                        redis.primary().kill();
                        var reactive = application.getBean(ReactiveStringRedisTemplate.class);
                        var values =
                                application.getBean(StringRedisTemplate.class).opsForValue();

                        assertThatThrownBy(() -> reactive.execute(
                                                RedisScript.of("return 1", Long.class),
                                                List.of("request_rate_limiter.{ann}.tokens"))
                                        .blockLast())
                                .isInstanceOf(DataAccessException.class)
                                .hasMessageContaining("timeout of 300 ms");
                        assertThatThrownBy(() -> values.get("request_rate_limiter"))
                                .hasMessageContaining("timeout of 300 ms");
                        assertThatThrownBy(() -> values.get("cart")).hasMessageContaining("timeout of 1 s");
                        assertThat(log).doesNotContain("ignored lockstep.key-timeout");
                    });
        }
    }

    /** As Spring Session's reactive repository, which subscribes while it is made and does not wait for that. */
    @Test
    void aReactiveListenerHearsWhatIsPublishedRightAfterTheStart() {
        try (LocalDeployment redis = LocalRedis.standalone().links(true).start()) {
            redis.clientLink(redis.primary()).slow(Duration.ofMillis(20));
            Applications.runner()
                    .withPropertyValues("spring.data.redis.url=" + redis.uri())
                    .withBean(FirstMessage.class)
                    .run(application -> {
                        var template = application.getBean(StringRedisTemplate.class);
                        template.opsForValue().set("session", "saved");
                        template.convertAndSend("created", "first");

                        assertThat(application.getBean(FirstMessage.class).heard.get(20, TimeUnit.SECONDS))
                                .isEqualTo("first");
                    });
        }
    }

    static class FirstMessage {
        final CompletableFuture<String> heard;

        FirstMessage(LettuceConnectionFactory factory) {
            heard = new ReactiveStringRedisTemplate(factory)
                    .listenToChannel("created")
                    .next()
                    .map(message -> message.getMessage())
                    .toFuture();
        }
    }

    @Test
    void aReactiveListenerMayBeginOnTheThreadOfAnAnswer() {
        Applications.runner(REDIS).run(application -> {
            var template = application.getBean(ReactiveStringRedisTemplate.class);
            assertThat(Flux.range(0, 8)
                            .concatMap(i -> template.hasKey("any")
                                    .then(template.listenToChannelLater("channel" + i))
                                    .then(template.convertAndSend("channel" + i, "x")))
                            .collectList()
                            .block(Duration.ofSeconds(30)))
                    .hasSize(8)
                    .containsOnly(1L);
        });
    }
}
