package dev.lockstep.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.spring.internal.support.EffectiveSettings;
import dev.lockstep.spring.internal.support.report.ConfigurationReport;
import dev.lockstep.spring.internal.support.report.LockstepHealth;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.parallel.Isolated;
import org.springframework.boot.LazyInitializationBeanFactoryPostProcessor;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

/** The block in the log at the start, and its entries in health. */
@Tag("long")
@Isolated
@ExtendWith(OutputCaptureExtension.class)
class ConfigurationReportIT {

    private static final LocalDeployment server = LocalRedis.standalone().start();

    private record Settings(Map<String, String> caches, Map<String, String> ineffectiveProperties)
            implements EffectiveSettings {}

    @AfterAll
    static void stop() {
        server.close();
    }

    @Test
    void theLogAndHealthHaveTheSameEntries(CapturedOutput log) {
        Map<String, String> caches = new HashMap<>(Map.of("prices", "near cache"));
        Applications.runner(server)
                .withBean("near", Settings.class, () -> new Settings(caches, Map.of()))
                .withBean(
                        "database",
                        Settings.class,
                        () -> new Settings(
                                Map.of("prices", "never-older"),
                                Map.of("lockstep.cache.stock.database", "No such cache")))
                .withPropertyValues(
                        "spring.data.redis.password=s3cret",
                        "spring.data.redis.lettuce.pool.max-idle=3",
                        "spring.data.redis.ssl.verify-hostname=false",
                        "lockstep.timeout=20s",
                        "lockstep.timout=1s",
                        "lockstep.prefer-replicas=lowest-latency",
                        "lockstep.durability.timeout=1s",
                        "lockstep.hold-when-isolated=true",
                        "lockstep.replace-redisson-factory=true",
                        "lockstep.database.create-tables=true")
                .run(application -> {
                    Map<String, String> entries =
                            application.getBean(ConfigurationReport.class).entries();
                    assertThat(entries)
                            .containsOnlyKeys(
                                    "factory redisConnectionFactory",
                                    "cache prices",
                                    "ignored lockstep.cache.stock.database",
                                    "ignored lockstep.database.create-tables",
                                    "ignored lockstep.durability.timeout",
                                    "ignored lockstep.hold-when-isolated",
                                    "ignored lockstep.prefer-replicas",
                                    "ignored lockstep.replace-redisson-factory",
                                    "ignored lockstep.timout",
                                    "ignored spring.data.redis.lettuce.pool.max-idle",
                                    "ignored spring.data.redis.ssl.verify-hostname");
                    entries.forEach((subject, text) -> assertThat(log).containsOnlyOnce(subject + ": " + text));
                    assertThat(log)
                            .contains(
                                    "cache prices: near cache; never-older",
                                    "only to caches backed by a SQL database",
                                    "verify-hostname: Spring Boot applies it only to Jedis",
                                    "uses Lockstep, redis://")
                            .containsPattern("WARN.*Lockstep configuration")
                            .doesNotContain("s3cret");
                    assertThat(LockstepHealth.of(application).details()).containsAllEntriesOf(entries);

                    caches.put("later", "near cache");
                    assertThat(LockstepHealth.of(application).details()).containsKey("cache later");
                });
    }

    @Test
    void clientPropertiesAreIgnoredIfNoFactoryUsesLockstep(CapturedOutput log) {
        Applications.runner()
                .withBean(
                        "own",
                        LettuceConnectionFactory.class,
                        () -> new LettuceConnectionFactory(
                                server.primary().host(), server.primary().port()) {})
                .withPropertyValues("lockstep.enabled=true", "lockstep.held.calls=5", "lockstep.waitForFailover=true")
                .run(application -> assertThat(log)
                        .contains(
                                "factory own: does not use Lockstep",
                                "ignored lockstep.held.calls: No connection factory",
                                "ignored lockstep.wait-for-failover: No connection factory")
                        .doesNotContain("client-type", "lockstep.enabled"));
    }

    @Test
    void effectivePropertiesCauseNoWarningAlsoWithLazyInitialization(CapturedOutput log) {
        Applications.runner(server)
                .withInitializer(context ->
                        context.addBeanFactoryPostProcessor(new LazyInitializationBeanFactoryPostProcessor()))
                .withPropertyValues("lockstep.view=session", "lockstep.prefer-replicas=lowest-latency")
                .run(application -> assertThat(log)
                        .containsPattern("INFO.*Lockstep configuration")
                        .doesNotContain("ignored "));
    }
}
