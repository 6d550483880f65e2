package dev.lockstep.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.spring.internal.cache.LockstepCacheAutoConfiguration;
import dev.lockstep.spring.internal.connection.setup.WebServerPool;
import dev.lockstep.spring.internal.support.report.ConfigurationReport;
import java.time.Duration;
import java.util.Map;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.tomcat.reactive.TomcatReactiveWebServerFactory;
import org.springframework.boot.tomcat.servlet.TomcatServletWebServerFactory;
import org.springframework.boot.web.server.WebServerFactory;
import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.data.redis.cache.RedisCacheManager;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.data.redis.listener.ChannelTopic;
import org.springframework.data.redis.listener.RedisMessageListenerContainer;

/** What an application gets that adds the dependency, and sets no property of Lockstep. */
@Tag("long")
class DefaultsIT {

    private static final LocalDeployment server = LocalRedis.standalone().start();

    /** These stand for servers that are not on the class path. */
    static class JettyServletWebServerFactory implements WebServerFactory {}

    static class UndertowServletWebServerFactory implements WebServerFactory {}

    static class OwnTomcat extends TomcatServletWebServerFactory {}

    @Configuration(proxyBeanMethods = false)
    static class OwnManager {
        @Bean
        RedisCacheManager cacheManager(RedisConnectionFactory factory) {
            return RedisCacheManager.create(factory);
        }
    }

    @AfterAll
    static void stop() {
        server.close();
    }

    private static ApplicationContextRunner application(LocalDeployment servers, String... properties) {
        return Applications.runner(servers)
                .withConfiguration(AutoConfigurations.of(LockstepCacheAutoConfiguration.class))
                .withPropertyValues(properties);
    }

    private static Map<String, String> report(ApplicationContext application) {
        return application.getBean(ConfigurationReport.class).entries();
    }

    @Test
    void theReportMissesNeitherRedissonNorCaches() {
        application(server)
                .run(application -> assertThat(report(application)).containsOnlyKeys("factory redisConnectionFactory"));
    }

    @Test
    void theFormerSwitchIsAnUnknownProperty() {
        application(server, "lockstep.defaults=2")
                .run(application -> assertThat(report(application)).containsKey("ignored lockstep.defaults"));
    }

    @ParameterizedTest
    @CsvSource({
        "'', 60",
        "spring.data.redis.timeout=2s, 2",
        "spring.data.redis.timeout=2s lockstep.wait-for-failover=true, 42",
        "spring.data.redis.timeout=2s lockstep.timeout=3s, 3",
        "lockstep.timeout=3s lockstep.wait-for-failover=true, 42"
    })
    void theTimeoutOfASingleServer(String properties, int seconds) {
        application(server, properties.isEmpty() ? new String[0] : properties.split(" ", -1))
                .run(application -> assertThat(
                                application.getBean(Lockstep.class).primary().timeout())
                        .hasSeconds(seconds));
    }

    @Test
    void aWrongPasswordFailsCallsWithoutTheirTimeout() {
        try (LocalDeployment own = LocalRedis.standalone().password("right").start()) {
            application(own, "spring.data.redis.password=wrong", "spring.data.redis.timeout=1h")
                    .run(application -> assertThat(CompletableFuture.supplyAsync(
                                    () -> application
                                            .getBean(StringRedisTemplate.class)
                                            .hasKey("key"),
                                    task -> new Thread(task).start()))
                            .failsWithin(Duration.ofSeconds(60))
                            .withThrowableOfType(ExecutionException.class)
                            .withMessageContaining("WRONGPASS"));
        }
    }

    @Test
    void aCleanRestartOfASingleServerDeletesNoEntry() {
        try (LocalDeployment own = LocalRedis.standalone()
                .config("appendonly", "yes")
                .config("appendfsync", "always")
                .start()) {
            application(own).withUserConfiguration(OwnManager.class).run(application -> {
                Cache codes = application.getBean(CacheManager.class).getCache("codes");
                Lockstep client = application.getBean(Lockstep.class);
                client.primary().sync().ping();
                codes.put("ada", "123");
                LocalServer primary = own.primary();

                primary.kill();
                await().until(() -> client.problem() != null);
                primary.restart();

                assertThat(client.primary().sync().exists("codes::ada")).isOne();
            });
        }
    }

    @Test
    void springsTimeoutOutlastsAFailoverAndABlockingCommandButNotAnOutage() {
        try (LocalDeployment group =
                LocalRedis.sentinel().downAfter(Duration.ofSeconds(3)).start()) {
            application(group, "spring.data.redis.timeout=1s").run(application -> {
                StringRedisTemplate template = application.getBean(StringRedisTemplate.class);
                Lockstep client = application.getBean(Lockstep.class);
                template.opsForValue().set("key", "value");

                group.primary().kill();
                await().until(() -> client.problem() != null);
                assertThat(template.opsForValue().increment("n")).isOne();
                assertThat(template.opsForList().leftPop("jobs", Duration.ofSeconds(3)))
                        .isNull();

                group.dataNodes().forEach(LocalServer::kill);
                await().until(client::isDown);
                assertThatThrownBy(() -> template.opsForValue().increment("n")).hasMessageContaining("timeout of 1 s");
            });
        }
    }

    @ParameterizedTest
    @CsvSource({"tomcat, false, 30", "jetty, false, 15", "undertow, false, 1", "reactive, false,", "tomcat, true,"})
    void aQuarterOfABoundedPoolNeverWaits(String kind, boolean virtual, Integer limit) {
        Class<?> factory = Map.of(
                        "tomcat", OwnTomcat.class,
                        "jetty", JettyServletWebServerFactory.class,
                        "undertow", UndertowServletWebServerFactory.class,
                        "reactive", TomcatReactiveWebServerFactory.class)
                .get(kind);
        application(
                        server,
                        "spring.threads.virtual.enabled=" + virtual,
                        "server.tomcat.threads.max=40",
                        "server.jetty.threads.max=21",
                        "server.undertow.threads.worker=1")
                .withBean(factory)
                .run(application -> assertThat(WebServerPool.maxWaitingThreads(
                                application.getBeanFactory(), application.getEnvironment()))
                        .isEqualTo(limit == null ? OptionalInt.empty() : OptionalInt.of(limit)));
    }

    @ParameterizedTest
    @ValueSource(strings = {"60s", "500ms"})
    void aSubscriptionAtASlowStartExistsOnceItIsConfirmed(String timeout) {
        try (LocalDeployment own = LocalRedis.standalone().start()) {
            ApplicationContextRunner runner = application(own, "spring.data.redis.timeout=" + timeout);
            LocalServer primary = own.primary();
            primary.command("CLIENT", "PAUSE", "6000");
            runner.run(application -> {
                var container = new RedisMessageListenerContainer();
                container.setConnectionFactory(application.getBean(RedisConnectionFactory.class));
                container.addMessageListener((message, pattern) -> {}, new ChannelTopic("news"));
                container.afterPropertiesSet();
                try {
                    container.start();

                    assertThat(primary.command("PUBLISH", "news", "started")).isEqualTo(1L);
                } finally {
                    container.destroy();
                }
            });
        }
    }

    @Test
    void theApplicationsOwnManagerDefersAnEviction() {
        try (LocalDeployment own = LocalRedis.standalone().start()) {
            application(own, "lockstep.timeout=1h")
                    .withUserConfiguration(OwnManager.class)
                    .run(application -> {
                        Cache prices = application.getBean(CacheManager.class).getCache("prices");
                        own.primary().kill();

                        assertThat(CompletableFuture.runAsync(
                                        () -> prices.evict("apple"), task -> new Thread(task).start()))
                                .succeedsWithin(Duration.ofSeconds(30));
                        assertThat(prices.get("apple")).isNull();
                    });
        }
    }
}
