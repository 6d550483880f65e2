package dev.lockstep.drill.internal.database;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.drill.internal.database.CacheHistory.InvalidationGap;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import io.lettuce.core.RedisClient;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/** One server plays each successive primary. */
class InvalidationGapProbeIT {

    @AutoClose
    private final LocalDeployment redis = LocalRedis.standalone().start();

    @AutoClose
    private final RedisClient client = RedisClient.create(redis.uri());

    private final LocalServer server = redis.primary();
    private final AtomicLong clock = new AtomicLong();
    private final InvalidationGapProbe probe =
            new InvalidationGapProbe(client.connect().sync(), "probe", clock::get);

    private void heartbeatsAt(long... times) {
        for (long time : times) {
            clock.set(time);
            await().pollInSameThread().until(probe::sendHeartbeat);
        }
    }

    private void promote() {
        server.command("REPLICAOF", server.host(), "" + server.directPort());
        server.command("REPLICAOF", "NO", "ONE");
    }

    @Test
    void aGapBeginsAtTheLastHeartbeatThatSurvived() {
        heartbeatsAt(1, 2, 3);
        server.command("SET", "probe", "2");
        promote();
        heartbeatsAt(4);

        assertThat(probe.gaps()).containsExactly(new InvalidationGap(2, 4));
    }

    @Test
    void anEmptyRestartLosesNoEarlierInvalidation() {
        heartbeatsAt(1, 2);
        server.restartEmpty();
        heartbeatsAt(3, 4, 5);
        server.restartEmpty();
        heartbeatsAt(6);

        assertThat(probe.gaps()).containsExactly(new InvalidationGap(2, 3), new InvalidationGap(5, 6));
    }

    @Test
    void aPromotedReplicaMayLackAllHeartbeatsSinceAnEmptyRestart() {
        heartbeatsAt(1, 2);
        server.restartEmpty();
        heartbeatsAt(3, 4, 5);
        server.command("DEL", "probe");
        promote();
        heartbeatsAt(6);

        assertThat(probe.gaps()).containsExactly(new InvalidationGap(2, 3), new InvalidationGap(2, 6));
    }
}
