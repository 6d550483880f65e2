package dev.lockstep.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Servers whose default user is off, as production has it. */
@Tag("long")
class UserIT {
    private static final Duration BOUND = Duration.ofSeconds(60);

    private static LocalRedis closed(LocalRedis plan) {
        return plan.config("user", "default off");
    }

    @Test
    void everybodyComesAsTheUserOfThePlan() {
        LocalRedis plan = closed(LocalRedis.sentinel().replicas(1).user("app", "s/cret"));
        try (LocalDeployment redis = plan.start()) {
            assertThat(redis.uri()).startsWith("redis-sentinel://app:s%2Fcret@127.0.0.1:");
            assertThat(redis.maskedUri()).startsWith("redis-sentinel://app:***@127.0.0.1:");
            assertThat(redis.nonDefaultSettings())
                    .contains("redis.conf: user default off", "redis.conf: user app on >*** ~* &* +@all")
                    .noneMatch(line -> line.contains("s/cret"));
            LocalServer old = redis.primary();
            assertThat(old.command("ACL", "WHOAMI")).isEqualTo("app");
            old.kill();
            await().atMost(BOUND)
                    .ignoreExceptions()
                    .until(() -> !redis.primary().equals(old));
        }
    }

    @Test
    void theLinesOfThePlanMayDefineTheUser() {
        LocalRedis plan = closed(LocalRedis.standalone().user("app", "secret"))
                .config("user", "app on >secret ~app:* &* +@all -flushall");
        try (LocalDeployment redis = plan.start()) {
            LocalServer server = redis.primary();
            assertThat(server.command("SET", "app:1", "bar")).isEqualTo("OK");
            assertThatThrownBy(() -> server.command("SET", "foo", "bar")).hasMessageContaining("NOPERM");
            assertThat(redis.nonDefaultSettings()).noneMatch(line -> line.contains("secret"));
        }
    }

    @Test
    void slotsOfAClusterMoveToo() {
        LocalRedis plan = closed(LocalRedis.cluster().replicas(0).user("app", "secret"));
        try (LocalDeployment redis = plan.start()) {
            LocalServer from = redis.primary(12_182);
            LocalServer to = redis.primary();
            from.command("SET", "foo", "bar");
            assertThat(redis.moveSlots(from, to, List.of(12_182)).run()).isTrue();
            assertThat(to.command("GET", "foo")).isEqualTo("bar");
        }
    }

    @Test
    void aUserWhoIsNotLetInIsNamedAtOnce() {
        for (LocalRedis plan : List.of(
                closed(LocalRedis.standalone()),
                closed(LocalRedis.standalone().password("secret")),
                LocalRedis.standalone().user("app", "secret").config("user", "app on >another +@all"))) {
            assertThatThrownBy(plan::start)
                    .isInstanceOf(LocalRedisException.class)
                    .hasMessageContaining("rejected the credentials")
                    .hasMessageContaining("LocalRedis.user(name, password)");
        }
    }
}
