package com.example;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.spring.LockstepConnectionFactory;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.redisson.Redisson;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;
import org.redisson.config.ReadMode;
import org.redisson.spring.data.connection.RedissonConnectionFactory;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.cache.CacheManager;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.core.ReactiveStringRedisTemplate;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.data.redis.listener.ChannelTopic;
import org.springframework.data.redis.listener.RedisMessageListenerContainer;
import org.springframework.test.util.ReflectionTestUtils;

/** Templates keep their servers and their database, however Redisson is configured. */
@ExtendWith(OutputCaptureExtension.class)
class RedissonTest {

    private static final String PROPERTY = "lockstep.replace-redisson-factory=true";
    private static final LocalDeployment server =
            LocalRedis.standalone().password("s3cret@").start();

    @EnableAutoConfiguration
    @EnableCaching
    static class Application {}

    @AutoConfiguration
    static class BeforeRedisson {
        @Bean
        RedisMessageListenerContainer listeners(RedisConnectionFactory factory) {
            var container = new RedisMessageListenerContainer();
            container.setConnectionFactory(factory);
            return container;
        }
    }

    record ByClass(RedissonConnectionFactory factory) {}

    private final ApplicationContextRunner unchanged = new ApplicationContextRunner()
            .withConfiguration(AutoConfigurations.of(BeforeRedisson.class))
            .withUserConfiguration(Application.class)
            .withPropertyValues(
                    "spring.cache.type=redis",
                    "spring.data.redis.host=127.0.0.1",
                    "spring.data.redis.port=" + server.primary().port(),
                    "spring.data.redis.password=s3cret@",
                    "spring.data.redis.database=2");
    private final ApplicationContextRunner replaced = unchanged.withPropertyValues(PROPERTY);
    private final ApplicationContextRunner kept =
            unchanged.withPropertyValues("lockstep.replace-redisson-factory=false");

    @AfterAll
    static void stop() {
        server.close();
    }

    @Test
    void theFactoryIsReplacedUnlessThePropertyForbidsIt(CapturedOutput log) {
        unchanged.run(application -> {
            sharesData(application);
            assertThat(log).contains("replaced by");
        });
        kept.run(application -> assertThat(application.getBean(RedisConnectionFactory.class))
                .isInstanceOf(RedissonConnectionFactory.class));
    }

    @Test
    void byDefaultAFactoryThatCannotBeReplacedIsKept(CapturedOutput log) {
        Config config = new Config();
        config.useSingleServer()
                .setAddress("redis://127.0.0.1:" + server.primary().port())
                .setPassword("s3cret@")
                .setCommandMapper(name -> name);
        unchanged
                .withBean(
                        RedissonClient.class,
                        () -> Redisson.create(config),
                        bean -> bean.setDestroyMethodName("shutdown"))
                .run(application -> {
                    assertThat(application.getBean(RedisConnectionFactory.class))
                            .isInstanceOf(RedissonConnectionFactory.class);
                    application.getBean(StringRedisTemplate.class).opsForValue().set("kept", "yes");
                    assertThat(application
                                    .getBean(ReactiveStringRedisTemplate.class)
                                    .opsForValue()
                                    .get("kept")
                                    .block())
                            .isEqualTo("yes");
                    application.getBean(CacheManager.class).getCache("prices").put("apple", "1");
                    assertThat(log)
                            .contains("does not use Lockstep. Lockstep cannot copy Redisson's CommandMapper")
                            .doesNotContain("replaced by", "Set " + PROPERTY);
                });
    }

    @Test
    void aWriteOutlastsALackOfReplicasAsWithRedisson() {
        for (ApplicationContextRunner runner : List.of(kept, replaced)) {
            runner.run(application -> {
                StringRedisTemplate template = application.getBean(StringRedisTemplate.class);
                template.delete("orders");
                server.primary().command("CONFIG", "RESETSTAT");
                server.primary().command("CONFIG", "SET", "min-replicas-to-write", "9");
                var count = CompletableFuture.supplyAsync(
                        () -> template.opsForValue().increment("orders"));
                await().until(() -> String.valueOf(server.primary().command("INFO", "errorstats"))
                        .contains("NOREPLICAS"));
                server.primary().command("CONFIG", "SET", "min-replicas-to-write", "0");
                assertThat(count.get()).isEqualTo(1);
            });
        }
    }

    @Test
    void cachesListenersAndHealthUseLockstep() {
        replaced.withPropertyValues("lockstep.near-cache.prices.entries=10").run(application -> {
            sharesData(application);
            assertThat(application.getBean(Lockstep.class).problem()).isNull();
            assertThat(application
                            .getBean(CacheManager.class)
                            .getCache("prices")
                            .getClass()
                            .getName())
                    .startsWith("dev.lockstep.");

            var listeners = application.getBean("listeners", RedisMessageListenerContainer.class);
            var reactive = application.getBean(ReactiveStringRedisTemplate.class);
            assertThat(reactive.getConnectionFactory())
                    .isInstanceOf(LockstepConnectionFactory.class)
                    .isSameAs(listeners.getConnectionFactory());
            AtomicBoolean received = new AtomicBoolean();
            listeners.addMessageListener((message, pattern) -> received.set(true), new ChannelTopic("news"));
            await().until(() -> reactive.convertAndSend("news", "hello").block() > 0 && received.get());

            Object health = ReflectionTestUtils.invokeMethod(application.getBean("redisHealthIndicator"), "health");
            assertThat(health.toString())
                    .startsWith("UP")
                    .contains("replaced by")
                    .doesNotContain("without Lockstep", "ignored", "s3cret");
        });
    }

    @Test
    void injectionByClassWorksAndIsReported(CapturedOutput log) {
        replaced.withBean("byClass", ByClass.class).run(application -> {
            sharesData(application);
            assertThat(log).contains("still injected into byClass");
        });
    }

    @Test
    void redissonsYamlTakesPrecedence() {
        String yaml = "{singleServerConfig: {address: 'redis://:s3cret%40@127.0.0.1:"
                + server.primary().port() + "', database: 5}}";
        replaced.withPropertyValues("spring.redis.redisson.config=" + yaml).run(application -> {
            sharesData(application);
            assertThat(application.getBean(LockstepConnectionFactory.class).getDatabase())
                    .isEqualTo(5);
        });
    }

    @Test
    void redissonsTimeoutIsTheDefault() {
        replaced.run(application -> assertThat(timeout(application)).hasSeconds(6));
        replaced.withPropertyValues("spring.data.redis.timeout=20s")
                .run(application -> assertThat(timeout(application)).hasSeconds(20));
        replaced.withPropertyValues("lockstep.timeout=9s")
                .run(application -> assertThat(timeout(application)).hasSeconds(9));
    }

    private static Duration timeout(ApplicationContext application) {
        return application.getBean(Lockstep.class).primary().timeout();
    }

    @Test
    void aClientOfTheApplicationWithReplicas() {
        try (LocalDeployment group = LocalRedis.sentinel().password("data").start()) {
            withClient(config -> config.useSentinelServers()
                            .setMasterName("mymaster")
                            .addSentinelAddress(addresses(group.sentinels()))
                            .setDatabase(3)
                            .setPassword("data")
                            .setReadMode(ReadMode.MASTER))
                    .run(RedissonTest::sharesData);
            withClient(config -> config.useReplicatedServers()
                            .addNodeAddress(addresses(List.of(group.replicas().get(0), group.primary())))
                            .setDatabase(4)
                            .setPassword("data")
                            .setReadMode(ReadMode.MASTER))
                    .run(RedissonTest::sharesData);
            withClient(config -> config.useMasterSlaveServers()
                            .setMasterAddress(addresses(group.primaries())[0])
                            .addSlaveAddress(addresses(group.replicas()))
                            .setDatabase(5)
                            .setPassword("data")
                            .setReadMode(ReadMode.MASTER))
                    .run(RedissonTest::sharesData);
        }
    }

    @Test
    void aCluster() {
        try (LocalDeployment cluster = LocalRedis.cluster().replicas(0).start()) {
            withClient(config -> config.useClusterServers().addNodeAddress(addresses(cluster.dataNodes())))
                    .run(application -> {
                        sharesData(application);
                        assertThat(application
                                        .getBean(RedisConnectionFactory.class)
                                        .getClusterConnection()
                                        .ping())
                                .isEqualTo("PONG");
                        assertThat(timeout(application)).isGreaterThan(Duration.ofSeconds(12)); // for a failover
                    });
            withClient(config -> config.useClusterServers()
                            .addNodeAddress(addresses(cluster.dataNodes()))
                            .setNatMapper(uri -> uri))
                    .run(application -> assertThat(application)
                            .getFailure()
                            .hasStackTraceContaining("cannot copy Redisson's NatMapper"));
        }
    }

    @Test
    void tlsByATrustStoreOrAnSslBundle() throws Exception {
        try (LocalDeployment secure =
                LocalRedis.standalone().tls(true).user("app", "pass").start()) {
            Path file = secure.directory().resolve("trust.p12");
            try (InputStream in = Files.newInputStream(secure.caFile());
                    OutputStream out = Files.newOutputStream(file)) {
                KeyStore store = KeyStore.getInstance("PKCS12");
                store.load(null, null);
                store.setCertificateEntry(
                        "ca", CertificateFactory.getInstance("X.509").generateCertificate(in));
                store.store(out, "changeit".toCharArray());
            }
            var url = file.toUri().toURL();
            withClient(config -> config.useSingleServer()
                            .setAddress("rediss://127.0.0.1:" + secure.primary().port())
                            .setUsername("app")
                            .setPassword("pass")
                            .setSslTruststore(url)
                            .setSslTruststorePassword("changeit"))
                    .run(RedissonTest::sharesData);
            replaced.withPropertyValues(
                            "spring.data.redis.port=" + secure.primary().port(),
                            "spring.data.redis.username=app",
                            "spring.data.redis.password=pass",
                            "spring.data.redis.ssl.bundle=redis",
                            "spring.ssl.bundle.pem.redis.truststore.certificate=file:" + secure.caFile())
                    .run(RedissonTest::sharesData);
        }
    }

    private ApplicationContextRunner withClient(Consumer<Config> settings) {
        Config config = new Config();
        settings.accept(config);
        return replaced.withBean(
                RedissonClient.class, () -> Redisson.create(config), bean -> bean.setDestroyMethodName("shutdown"));
    }

    private static String[] addresses(List<LocalServer> servers) {
        return servers.stream()
                .map(one -> "redis://" + one.host() + ":" + one.port())
                .toArray(String[]::new);
    }

    private static void sharesData(ApplicationContext application) {
        StringRedisTemplate template = application.getBean(StringRedisTemplate.class);
        assertThat(template.getConnectionFactory()).isInstanceOf(LockstepConnectionFactory.class);
        String key = UUID.randomUUID().toString();
        template.opsForValue().set(key, "1");
        assertThat(new StringRedisTemplate(application.getBean(RedissonConnectionFactory.class))
                        .opsForValue()
                        .get(key))
                .isEqualTo("1");
        assertThat(application
                        .getBean(RedissonClient.class)
                        .getLock("lock:" + key)
                        .tryLock())
                .isTrue();
    }
}
