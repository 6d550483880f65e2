package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** No shard begins its full copy before all have been checked. */
@Tag("long")
class AllShardsFirstIT {

    private static final Duration BOUND = Duration.ofSeconds(60);

    @TempDir
    Path spool;

    @Test
    void neitherAWipeNorAKeyPrecedesTheLastSnapshot() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.cluster().replicas(0).start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            Copies.fill(source, "new:", 100, 1);
            Copies.fill(target, "old:", 100, 1);
            Releases.setRight(target, "-client|kill"); // the wipe must spare all permits
            List<LocalServer> slow = List.of(source.primary(0), source.primary(8_000));
            for (LocalServer primary : slow) { // a snapshot must wait for the rewrite of the append-only file
                primary.command("CONFIG", "SET", "appendonly", "no");
                primary.command("CONFIG", "SET", "rdb-key-save-delay", "100000000");
                primary.command("CONFIG", "SET", "appendonly", "yes");
                primary.command("CONFIG", "SET", "rdb-key-save-delay", "0");
            }
            try (Sync sync =
                    Copies.slow(source, target, spool).existing(Existing.WIPE).start()) {
                SyncProgress.Lane waiting =
                        Copies.awaitTrouble(sync, BOUND, "once all source shards have been checked; waiting for ");
                assertThat(waiting.problem()).as("it names one shard").matches(".* waiting for \\w+");
                assertThat(Copies.count(target, "old:")).isEqualTo(100);
                assertThat(Copies.count(target, "new:")).isZero();

                slow.forEach(primary -> primary.command("CONFIG", "SET", "appendonly", "no"));
                Copies.awaitInStep(sync, BOUND);
                assertThat(Copies.count(target, "old:")).isZero();
                assertThat(Copies.count(target, "new:")).isEqualTo(100);
                assertThat(target.primary().calls("flushall")).isEqualTo(1);
            }
        }
    }
}
