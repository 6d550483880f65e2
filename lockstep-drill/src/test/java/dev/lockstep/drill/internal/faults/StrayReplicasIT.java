package dev.lockstep.drill.internal.faults;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.drill.DrillFixtures;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A replica that follows another shard leaves its own without a copy. */
@Tag("long")
class StrayReplicasIT {
    private final long origin = System.nanoTime();

    @Test
    void sendsAReplicaBackToItsShard() {
        try (LocalDeployment redis = DrillFixtures.started(LocalRedis.cluster().password("drill"))) {
            ObservedShards observed = new ObservedShards(3);
            SlotOwners.assignShards(redis, observed);
            try (ServerPoller watch = new ServerPoller(redis, observed, () -> System.nanoTime() - origin)) {
                await().atMost(20, SECONDS).until(() -> {
                    watch.tick();
                    return watch.isHealthy();
                });
                List<LocalServer> primaries = redis.primaries();
                LocalServer stray = redis.replicas(primaries.get(0)).get(0);

                stray.command(
                        "CLUSTER", "REPLICATE", String.valueOf(primaries.get(1).command("CLUSTER", "MYID")));
                await().atMost(20, SECONDS).until(() -> observed.strayReplicas().equals(List.of(stray.name())));
                assertThat(watch.isHealthy()).isFalse();
                assertThat(watch.unhealthyReason()).endsWith("; replicas of the wrong shard: " + stray.name());

                List<String> reported = new ArrayList<>();
                StrayReplicas strayReplicas = new StrayReplicas(redis, observed, reported::add);
                await().atMost(20, SECONDS).until(() -> {
                    watch.tick();
                    strayReplicas.tick();
                    return watch.isHealthy();
                });
                assertThat(redis.replicas(primaries.get(0))).contains(stray);
                assertThat(reported)
                        .containsExactly(stray.name()
                                + " of shard 1 was replicating from the wrong shard; reattached it to its own primary");
            }
        }
    }
}
