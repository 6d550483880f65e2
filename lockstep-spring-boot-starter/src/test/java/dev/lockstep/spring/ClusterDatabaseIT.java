package dev.lockstep.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import io.lettuce.core.cluster.SlotHash;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.data.redis.core.StringRedisTemplate;

@Tag("long")
class ClusterDatabaseIT {
    @Test
    void theDatabaseAppliesOnlyOnRequest() {
        LocalRedis plan = LocalRedis.cluster().shards(2).replicas(0).nodeTimeout(Duration.ofSeconds(5));
        assumeTrue(plan.supportsClusterDatabases(), "needs cluster-databases");
        try (LocalDeployment redis = plan.clusterDatabases(3).start()) {
            LocalServer owner = redis.primary(SlotHash.getSlot("foo"));
            owner.command("SET", "foo", "0");
            var runner = Applications.runner(redis).withPropertyValues("spring.data.redis.database=2");
            runner.withPropertyValues("lockstep.select-cluster-database=true").run(application -> {
                StringRedisTemplate template = application.getBean(StringRedisTemplate.class);
                template.opsForValue().set("foo", "2");
                template.opsForValue().set("other", "2");
                assertThat(template.keys("*")).containsExactlyInAnyOrder("foo", "other");
                assertThat(owner.command("INFO", "keyspace")).asString().contains("db2:");
                assertThat(application.getBean(LockstepConnectionFactory.class).getDatabase())
                        .isEqualTo(2);
                assertThatThrownBy(() -> template.rename("foo", "bar"))
                        .hasMessageContaining("not supported on database 2");
            });
            runner.run(application -> assertThat(application
                            .getBean(StringRedisTemplate.class)
                            .opsForValue()
                            .get("foo"))
                    .isEqualTo("0"));
        }
    }
}
