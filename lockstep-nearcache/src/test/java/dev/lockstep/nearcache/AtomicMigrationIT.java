package dev.lockstep.nearcache;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import io.lettuce.core.cluster.SlotHash;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("long")
class AtomicMigrationIT {
    private static final Duration TIMEOUT = Duration.ofSeconds(40);

    private final LocalRedis plan =
            LocalRedis.cluster().shards(2).replicas(0).nodeTimeout(TIMEOUT).config("enable-debug-command", "local");

    @BeforeEach
    void requireFeature() {
        assumeTrue(plan.supportsAtomicMigration(), "needs atomic slot migration");
    }

    @Test
    void aValueEndsWithItsLeaseAlthoughTheOldOwnerStillHasTheKey() throws InterruptedException {
        Duration lease = Duration.ofMillis(100);
        try (LocalDeployment redis = plan.start();
                Lockstep cache = Lockstep.connect(redis.uri());
                NearCache<String, String> near = NearCache.over(
                        cache.session(), NearCacheSpec.entries(10).lease(lease))) {
            LocalServer from = redis.primary(16_383);
            LocalServer to = redis.primary(0);
            if (redis.serverVersion().startsWith("Redis")) {
                from.command("DEBUG", "ASM-TRIM-METHOD", "active", "-1"); // the trim makes no progress
            }
            // Several moves, since the client's next slot map may come within the lease.
            for (String key : List.of("foo", "a", "d")) {
                from.command("SET", key, "old");
                long hits = near.stats().hits();
                await().atMost(TIMEOUT)
                        .until(() -> "old".equals(near.get(key)) && near.stats().hits() > hits);

                redis.moveSlots(from, to, List.of(SlotHash.getSlot(key)))
                        .atomically()
                        .start()
                        .complete();
                to.command("SET", key, "new");
                Thread.sleep(lease.toMillis());

                assertThat(near.get(key)).isEqualTo("new");
            }
        }
    }
}
