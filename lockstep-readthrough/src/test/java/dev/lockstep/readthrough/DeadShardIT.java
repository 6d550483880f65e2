package dev.lockstep.readthrough;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import java.time.Duration;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("long")
class DeadShardIT {

    private static final int KEY_COUNT = 90;

    private static long countHits(ReadThrough<Integer, Integer> cache) {
        long before = cache.stats().hits();
        IntStream.range(0, KEY_COUNT).forEach(key -> assertThat(cache.get(key)).isEqualTo(key));
        return cache.stats().hits() - before;
    }

    @Test
    void readsSkipOnlyTheDeadShardAndReturnToIt() throws Exception {
        try (LocalDeployment cluster =
                        LocalRedis.cluster().replicas(0).fullCoverage(false).start();
                Lockstep redis = Lockstep.connect(cluster.uri());
                var pool = TestDatabase.h2().pool(4);
                CachedDatabase database = CachedDatabase.of(redis, pool)) {
            ReadThrough<Integer, Integer> cache = database.cache(
                    "numbers",
                    (connection, key) -> key,
                    Pod.NUMBERS.agreement(Agreement.SOON_EQUAL).bypass(false));
            await().until(() -> countHits(cache) == KEY_COUNT);
            LocalServer dead = cluster.primary(0);
            dead.kill();

            long heldBefore = redis.stats().callsHeld();
            IntStream.range(0, KEY_COUNT).forEach(key -> cache.peek(key).close());
            assertThat(redis.stats().callsHeld() - heldBefore)
                    .as("calls that waited for the dead shard")
                    .isLessThan(KEY_COUNT / 4);
            // A hit needs the shards of its key and of its generation token, so about four ninths remain.
            assertThat(countHits(cache)).isGreaterThan(KEY_COUNT / 4);

            dead.restart();
            await().atMost(Duration.ofSeconds(60)).until(() -> countHits(cache) == KEY_COUNT);
        }
    }
}
