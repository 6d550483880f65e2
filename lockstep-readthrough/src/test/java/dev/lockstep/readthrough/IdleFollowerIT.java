package dev.lockstep.readthrough;

import static dev.lockstep.readthrough.FollowingPod.PATIENCE;
import static dev.lockstep.readthrough.FollowingPod.TEXT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.localdatabase.LocalDatabase;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** What a follower sends to Redis while nothing changes. */
@Tag("long")
class IdleFollowerIT {

    private static final int CACHES = 4;
    /** The proof token and the status of each cache, and the key of the election. */
    private static final int EXTENDED_KEYS = 2 * CACHES + 1;

    private static final int HEARTBEATS = 6;

    @AutoClose
    private final LocalDatabase server = TestDatabase.newServer();

    private final TestDatabase database = FollowingPod.databaseOn(
            server, "shop", "create table t (id int primary key, v int); insert into t values (1, 1)");

    /** Counts heartbeats by the keys that they extend, so that the speed of the machine does not matter. */
    private double scriptsPerHeartbeat(LocalDeployment redis, List<LocalServer> primaries) throws SQLException {
        FollowingPod.publish(database, "t");
        try (FollowingPod pod = new FollowingPod(redis.uri(), database.url)) {
            List<ReadThrough<Integer, String>> caches = new ArrayList<>();
            for (int i = 0; i < CACHES; i++) {
                caches.add(pod.cache(
                        "c" + i, "select v from t where id = %s", TEXT.follow("t(id)", Duration.ofSeconds(4))));
            }
            caches.forEach(cache -> FollowingPod.awaitStatus(cache, FollowStatus::isProven));
            FollowingPod.awaitNewProof(caches.get(0));
            long scripts = calls(primaries, "eval");
            long extensions = calls(primaries, "pexpireat");
            await().atMost(PATIENCE)
                    .until(() -> calls(primaries, "pexpireat") - extensions >= HEARTBEATS * EXTENDED_KEYS);
            double heartbeats = (double) (calls(primaries, "pexpireat") - extensions) / EXTENDED_KEYS;
            double result = (calls(primaries, "eval") - scripts) / heartbeats;

            FollowingPod.fill(caches.get(1), 1);
            database.run("update t set v = 2");
            FollowingPod.awaitValue(caches.get(1), 1, "2");
            return result;
        }
    }

    private static long calls(List<LocalServer> servers, String command) {
        return servers.stream().mapToLong(each -> each.calls(command)).sum();
    }

    @Test
    void aFewScriptsServeAllCaches() throws SQLException {
        try (LocalDeployment redis = LocalRedis.standalone().start()) {
            assertThat(scriptsPerHeartbeat(redis, List.of(redis.primary()))).isLessThan(12);
        }
    }

    @Test
    @Tag("full")
    void aClusterGetsOneScriptForEachSlot() throws SQLException {
        try (LocalDeployment redis = LocalRedis.cluster().replicas(0).start()) {
            assertThat(scriptsPerHeartbeat(redis, List.of(redis.primary(0), redis.primary(1), redis.primary(2))))
                    .isLessThan(CACHES * 7);
        }
    }
}
