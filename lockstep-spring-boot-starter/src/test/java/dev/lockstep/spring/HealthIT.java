package dev.lockstep.spring;

import static dev.lockstep.spring.Storefront.soon;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.spring.internal.support.report.LockstepHealthAutoConfiguration;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.boot.health.contributor.Status;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

/** Which factories the health endpoint reports, and by which indicator. */
@Tag("long")
class HealthIT {

    /** Stands for all that Lockstep does not replace. */
    private static final class Own extends LettuceConnectionFactory {
        Own(LocalDeployment server) {
            super(
                    new RedisStandaloneConfiguration(
                            server.primary().host(), server.primary().port()),
                    LettuceClientConfiguration.builder()
                            .commandTimeout(Duration.ofSeconds(2))
                            .build());
        }
    }

    @Test
    void aServerThatIsNotSpokenToOverLockstepIsAsked() {
        try (LocalDeployment server = LocalRedis.standalone().start()) {
            Applications.runner()
                    .withBean(RedisConnectionFactory.class, () -> new Own(server))
                    .run(application -> {
                        HealthIndicator indicator = application.getBean(HealthIndicator.class);
                        assertThat(indicator.health().getStatus()).isEqualTo(Status.UP);
                        server.primary().kill();
                        Health down = indicator.health();
                        assertThat(down.getStatus()).isEqualTo(Status.DOWN);
                        assertThat(down.getDetails()).containsKey("server");
                    });
        }
    }

    @ParameterizedTest
    @CsvSource({"false, ok, UP", "true, fail, DOWN"})
    void aClusterWithADeadShardIsUpWhileItsOtherShardsServe(boolean fullCoverage, String state, String status) {
        try (LocalDeployment cluster = LocalRedis.cluster()
                .shards(3)
                .replicas(0)
                .fullCoverage(fullCoverage)
                .start()) {
            Applications.runner(cluster).run(application -> {
                HealthIndicator indicator = application.getBean(HealthIndicator.class);
                assertThat(indicator.health().getStatus()).isEqualTo(Status.UP);
                List<LocalServer> primaries = cluster.primaries();
                primaries.get(0).kill();
                for (LocalServer survivor : primaries.subList(1, 3)) {
                    soon(
                            "the survivors' verdict",
                            () -> String.valueOf(survivor.command("CLUSTER", "INFO"))
                                    .matches("(?s).*cluster_state:" + state + ".*cluster_slots_fail:[1-9].*"));
                }
                soon("trouble", () -> indicator.health().getDetails().containsKey("trouble"));
                soon(status, () -> indicator.health().getStatus().getCode().equals(status));
            });
        }
    }

    @Test
    void anApplicationMayAnswerByItself() {
        HealthIndicator own = () -> Health.up().withDetail("by", "me").build();
        for (String name : new String[] {"redisHealthIndicator", "redisHealthContributor"}) {
            Applications.runner()
                    .withBean(name, HealthIndicator.class, () -> own)
                    .run(application -> assertThat(application)
                            .getBean(HealthIndicator.class)
                            .isSameAs(own));
        }
    }

    @Test
    void thereIsNoneWithoutRedis() {
        new ApplicationContextRunner()
                .withConfiguration(
                        AutoConfigurations.of(LockstepAutoConfiguration.class, LockstepHealthAutoConfiguration.class))
                .run(application -> assertThat(application).hasNotFailed().doesNotHaveBean(HealthIndicator.class));
    }
}
