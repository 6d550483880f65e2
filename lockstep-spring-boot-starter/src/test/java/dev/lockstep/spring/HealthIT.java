package dev.lockstep.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.boot.actuate.health.Health;
import org.springframework.boot.actuate.health.HealthIndicator;
import org.springframework.boot.actuate.health.Status;
import org.springframework.boot.autoconfigure.AutoConfigurations;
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
