package dev.lockstep.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.client.Durability;
import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.spring.internal.support.report.LockstepHealth;
import dev.lockstep.spring.internal.support.report.LockstepMeters;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.data.redis.RedisConnectionFailureException;
import org.springframework.data.redis.core.StringRedisTemplate;

/** The properties that decide how a template's calls wait for a failover, and the meters that show it. */
@Tag("long")
@Timeout(120)
class FailoverPropertiesIT {

    private static final Duration BOUND = Duration.ofSeconds(40);

    @Test
    void theAllowedThreadsOutlastEveryConfiguredTimeout() {
        try (LocalDeployment redis =
                LocalRedis.sentinel().downAfter(Duration.ofSeconds(6)).start()) {
            Applications.runner(redis)
                    .withPropertyValues(
                            "spring.data.redis.timeout=1s",
                            "lockstep.timeout=1s",
                            "lockstep.wait-for-failover=true",
                            "lockstep.max-waiting-threads=2")
                    .run(application -> {
                        StringRedisTemplate template = application.getBean(StringRedisTemplate.class);
                        Lockstep lockstep = application.getBean(Lockstep.class);
                        lockstep.primary()
                                .writing(Durability.allReplicas())
                                .sync()
                                .rpush("jobs", "job");
                        redis.primary().kill();
                        await().atMost(BOUND).until(() -> lockstep.problem() != null);

                        var calls = IntStream.range(0, 5)
                                .mapToObj(i -> CompletableFuture.runAsync(
                                                () -> template.opsForValue().increment("n"),
                                                task -> new Thread(task).start())
                                        .handle((done, failure) -> failure))
                                .toList();

                        assertThat(template.opsForList().leftPop("jobs", Duration.ofSeconds(1)))
                                .isEqualTo("job");
                        assertThat(calls.stream().map(CompletableFuture::join).filter(Objects::nonNull))
                                .hasSize(3)
                                .allSatisfy(failure ->
                                        assertThat(failure).hasCauseInstanceOf(RedisConnectionFailureException.class));
                        assertThat(template.opsForValue().get("n")).isEqualTo("2");
                    });
        }
    }

    @Test
    void aLimitOfZeroIsRefused() {
        Applications.runner()
                .withPropertyValues("lockstep.max-waiting-threads=0")
                .run(application -> assertThat(application)
                        .getFailure()
                        .hasStackTraceContaining("lockstep.max-waiting-threads must be at least 1, but was 0"));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void anIsolatedPrimaryShowsInHealthAndMetrics(boolean hold) {
        try (LocalDeployment redis = LocalRedis.sentinel().start()) {
            Applications.runner(redis)
                    .withPropertyValues("lockstep.hold-when-isolated=" + hold)
                    .run(application -> {
                        SimpleMeterRegistry meters = new SimpleMeterRegistry();
                        application.getBean(LockstepMeters.class).bindTo(meters);
                        application
                                .getBean(StringRedisTemplate.class)
                                .opsForValue()
                                .set("key", "value");
                        assertThat(meters.get("lockstep.primary.isolated")
                                        .gauge()
                                        .value())
                                .isZero();

                        redis.replicas().forEach(LocalServer::kill);
                        redis.sentinels().forEach(LocalServer::kill);

                        await().atMost(BOUND).untilAsserted(() -> {
                            LockstepHealth health = LockstepHealth.of(application);
                            assertThat(health.details()).containsKey("isolation");
                            assertThat(health.isUp()).isEqualTo(!hold);
                        });
                        assertThat(meters.get("lockstep.primary.isolated")
                                        .gauge()
                                        .value())
                                .isOne();
                    });
        }
    }

    @Test
    void countersSurviveAGarbageCollection() {
        try (LocalDeployment redis = LocalRedis.standalone().start()) {
            Applications.runner(redis).run(application -> {
                SimpleMeterRegistry meters = new SimpleMeterRegistry();
                application.getBean(LockstepMeters.class).bindTo(meters);
                System.gc();
                application.getBean(Lockstep.class).session().sync().get("key");
                assertThat(meters.get("lockstep.reads")
                                .tag("copy", "primary")
                                .functionCounter()
                                .count())
                        .isPositive();
            });
        }
    }
}
