package dev.lockstep.nearcache;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import io.lettuce.core.cluster.SlotHash;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("long")
class ClusterDatabaseIT {
    private static final Duration TIMEOUT = Duration.ofSeconds(40);

    @Test
    void primariesReplicasAndNearCachesUseTheDatabaseOfTheUri() {
        LocalRedis plan = LocalRedis.cluster().shards(2).nodeTimeout(Duration.ofSeconds(5));
        assumeTrue(plan.supportsClusterDatabases(), "needs cluster-databases");
        try (LocalDeployment redis = plan.clusterDatabases(3).start();
                Lockstep cache = Lockstep.connect(redis.uri() + "/2");
                NearCache<String, String> near = NearCache.over(cache.session(), NearCacheSpec.entries(10))) {
            int slot = SlotHash.getSlot("foo");
            LocalServer owner = redis.primary(slot);
            LocalServer replica = redis.replicas(owner).get(0);
            cache.primary().sync().set("foo", "2");
            assertThat(owner.command("SETNX", "foo", "0")).isEqualTo(1L);
            await().atMost(TIMEOUT).until(() -> {
                assertThat(cache.replica().sync().get("foo")).isEqualTo("2");
                assertThat(near.get("foo")).isEqualTo("2");
                return replica.calls("GET") > 0 && near.stats().hits() > 0;
            });

            redis.moveSlots(owner, redis.primary(0), slot, slot).run();

            assertThat(cache.primary().sync().incr("foo")).isEqualTo(3);
            assertThat(near.get("foo")).isEqualTo("3");
        }
    }

    @Test
    void aClusterWithoutTheDatabaseIsRefused() {
        try (LocalDeployment redis = LocalRedis.cluster().shards(1).replicas(0).start()) {
            assertThatThrownBy(() -> Lockstep.connect(redis.uri() + "/2").close())
                    .hasMessageContaining("no such database");
        }
    }
}
