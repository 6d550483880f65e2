package dev.lockstep.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.spring.cache.LockstepCacheAutoConfiguration;
import dev.lockstep.spring.cache.LockstepCacheProperties;
import dev.lockstep.spring.internal.config.ClientProperties;
import dev.lockstep.spring.internal.report.ConfigurationReport;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.web.embedded.tomcat.TomcatReactiveWebServerFactory;
import org.springframework.boot.web.embedded.tomcat.TomcatServletWebServerFactory;
import org.springframework.boot.web.server.WebServerFactory;
import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.data.redis.cache.RedisCacheManager;
import org.springframework.data.redis.connection.RedisConnectionFactory;

/** What {@code lockstep.defaults=2} selects. */
@Tag("long")
class PresetIT {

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

    private static ApplicationContextRunner preset(LocalDeployment servers, String... properties) {
        return Applications.runner(servers)
                .withConfiguration(AutoConfigurations.of(LockstepCacheAutoConfiguration.class))
                .withPropertyValues("lockstep.defaults=2")
                .withPropertyValues(properties);
    }

    private static Map<String, String> report(ApplicationContext application) {
        return application.getBean(ConfigurationReport.class).entries();
    }

    @Test
    void theReportShowsWhatWasSetAndMissesNeitherRedissonNorCaches() {
        preset(server).run(application -> {
            assertThat(report(application))
                    .containsOnlyKeys("defaults", "factory redisConnectionFactory")
                    .containsEntry(
                            "defaults",
                            "lockstep.wait-for-failover=true, lockstep.max-waiting-threads=150, lockstep.share-waiting-limit=true,"
                                    + " lockstep.caching.all-managers=true, lockstep.caching.defer-evictions=true");
            assertThat(application.getBean(Lockstep.class).primary().timeout()).hasSeconds(42);
        });
    }

    @Test
    void anExplicitPropertyWins() {
        preset(server, "lockstep.timeout=3s", "lockstep.maxWaitingThreads=7", "lockstep.caching.all-managers=false")
                .run(application -> {
                    assertThat(report(application))
                            .containsEntry(
                                    "defaults",
                                    "lockstep.share-waiting-limit=true, lockstep.caching.defer-evictions=true");
                    assertThat(application.getBean(Lockstep.class).primary().timeout())
                            .hasSeconds(3);
                    assertThat(application.getBean(ClientProperties.class).maxWaitingThreads())
                            .isEqualTo(7);
                    assertThat(application
                                    .getBean(LockstepCacheProperties.class)
                                    .caching()
                                    .allManagers())
                            .isFalse();
                });
    }

    @Test
    void oneSelectsNothingAndAnUnknownNumberIsRefused() {
        preset(server, "lockstep.defaults=1")
                .run(application -> assertThat(report(application)).containsOnlyKeys("factory redisConnectionFactory"));
        preset(server, "lockstep.defaults=3")
                .run(application -> assertThat(application)
                        .getFailure()
                        .hasStackTraceContaining("lockstep.defaults is '3'; expected 1 (the original defaults) or 2"));
    }

    @ParameterizedTest
    @CsvSource({"tomcat, 30", "jetty, 15", "undertow, 1", "reactive, 150"})
    void aQuarterOfTheServersThreadsNeverWaits(String kind, int limit) {
        Class<?> factory = Map.of(
                        "tomcat", OwnTomcat.class,
                        "jetty", JettyServletWebServerFactory.class,
                        "undertow", UndertowServletWebServerFactory.class,
                        "reactive", TomcatReactiveWebServerFactory.class)
                .get(kind);
        preset(
                        server,
                        "server.tomcat.threads.max=40",
                        "server.jetty.threads.max=21",
                        "server.undertow.threads.worker=1")
                .withBean(factory)
                .run(application -> assertThat(
                                application.getBean(ClientProperties.class).maxWaitingThreads())
                        .isEqualTo(limit));
    }

    @Test
    void theApplicationsOwnManagerDefersAnEviction() {
        try (LocalDeployment own = LocalRedis.standalone().start()) {
            preset(own, "lockstep.timeout=1h")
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
