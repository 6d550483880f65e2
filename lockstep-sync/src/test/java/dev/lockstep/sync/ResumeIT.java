package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.sync.verify.VerifyResult;
import dev.lockstep.topology.Deployment;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** How a copy goes on when the source, the target or the spool is not what it was. */
@Tag("long")
class ResumeIT {

    private static final Duration BOUND = Duration.ofSeconds(60);

    @TempDir
    Path folder;

    private SyncSettings settings(LocalDeployment source, LocalDeployment target, String spool) {
        return Copies.slow(source, target, folder.resolve(spool));
    }

    private static void copy(SyncSettings settings) throws InterruptedException {
        try (Sync sync = settings.start()) {
            Copies.awaitInStep(sync, BOUND);
        }
    }

    private static void fill(LocalDeployment deployment, int keys, String value) {
        try (Writer writer = new Writer(deployment)) {
            for (int i = 0; i < keys; i++) {
                writer.send("SET", "key:" + i, value);
            }
            writer.flush();
        }
    }

    /** Offsets of the new history are lower: they must not be taken for ones that the target has reached. */
    @Test
    void theTargetIsInStepOnlyWithWhatTheSourceHasNow() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            fill(source, 1_000, "0");
            copy(settings(source, target, "spool"));
            LocalServer server = source.primary();
            for (int round = 1; round <= 5; round++) {
                server.kill();
                server.restartEmpty();
                server.command("MSET", "key:0", "" + round, "new", "1");
                copy(settings(source, target, "spool").acceptLoss(Instant.now()));
                assertThat(target.primary().command("MGET", "key:0", "key:1", "new"))
                        .isEqualTo(Arrays.asList("" + round, null, "1"));
            }
        }
    }

    @Test
    void anOldSnapshotInTheSpoolDoesNotTakeALiveTargetBack() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            fill(source, 20_000, "old");
            try (Sync sync =
                    settings(source, target, "former").keysPerSecond(5_000).start()) {
                Awaitility.await()
                        .atMost(BOUND)
                        .until(() -> sync.progress().lanes().get(0).keys() > 0);
            }
            source.primary().command("SET", "key:0", "new");
            copy(settings(source, target, "latter"));
            String copy = generation(target);
            copy(settings(source, target, "former"));
            assertThat(generation(target)).isEqualTo(copy);
            assertThat(target.primary().command("GET", "key:0")).isEqualTo("new");
        }
    }

    /** Which full copy the target goes back to. */
    private static String generation(LocalDeployment target) {
        return String.valueOf(target.primary().command("HGET", MetadataKeys.UNNAMED.recordsKey(), "1"))
                .split(" ", 2)[0];
    }

    @Test
    void aFullCopyIsStoppedAtOnceAndGoneOnWithLater() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            fill(source, 50_000, "value");
            SyncSettings settings = Sync.from(Deployment.parse(source.uri()))
                    .to(Deployment.parse(target.uri() + "?timeout=60s"))
                    .spool(folder);
            try (Sync sync = settings.keysPerSecond(5_000).start()) {
                Awaitility.await()
                        .atMost(BOUND)
                        .until(() -> sync.progress().lanes().get(0).keys() > 0);
            }
            assertThat((Long) target.primary().command("DBSIZE")).isLessThan(50_000);
            copy(settings);
            assertThat(Verify.between(Deployment.parse(source.uri()), Deployment.parse(target.uri()))
                            .run()
                            .verdict())
                    .isEqualTo(VerifyResult.Verdict.EQUAL);
            assertThat(Copies.fullCopies(List.of(source.primary()))).isEqualTo("sync_full:1");
        }
    }

    @Test
    void aKeyThatCannotCrossIsNamedAndIsNoObstacleOnceItIsGone() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            source.primary().command("MSET", "far", "1", "near", "1");
            source.primary().command("PEXPIREAT", "far", "2000000000000000");
            assertThatThrownBy(() -> copy(settings(source, target, "spool")))
                    .isInstanceOf(SyncException.class)
                    .hasMessageContaining("The key 'far' (database 0) cannot be copied")
                    .hasMessageContaining("more than 35,000 years from now");
            source.primary().command("PERSIST", "far");
            copy(settings(source, target, "spool"));
            SyncIT.assertEqual(source, target);
        }
    }

    /** Servers before 7.0 send times that count from the moment at which they send them. */
    @Test
    void whatWaitedForTheCopyExpiresNoLater() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            source.primary().command("SETEX", "before", "100", "v");
            copy(settings(source, target, "spool"));
            source.primary().command("SETEX", "meanwhile", "100", "v");
            source.primary().command("SET", "options", "v", "EX", "100");
            source.primary().command("EXPIRE", "before", "100");
            Thread.sleep(3_000); // a real delay is what this is about
            try (Sync sync = settings(source, target, "spool").start()) {
                Copies.awaitInStep(sync, BOUND);
                source.primary().command("SETEX", "live", "100", "v");
                Awaitility.await()
                        .atMost(BOUND)
                        .until(() -> "v".equals(target.primary().command("GET", "live")));
                for (String key : List.of("before", "meanwhile", "options", "live")) {
                    long left = (Long) source.primary().command("PTTL", key);
                    assertThat((Long) target.primary().command("PTTL", key))
                            .as(key)
                            .isBetween(left - 1_500, left + 1_500);
                }
            }
        }
    }

    /** The target has what the former primary sent last, and its successor continues that history from before. */
    @Test
    void whatTheSourceLostWhileNobodyCopiedIsLostInTheTargetToo() throws InterruptedException {
        try (LocalDeployment former =
                        LocalRedis.standalone().replicas(1).links(true).start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            LocalServer successor = former.replicas().get(0);
            fill(former, 1_000, "kept");
            Awaitility.await().atMost(BOUND).until(() -> "kept".equals(successor.command("GET", "key:999")));
            former.link(former.primary(), successor).cut();
            successor.pause(); // or else it would be copied from
            SyncSettings settings = settings(former, target, "spool");
            try (Sync sync = settings.start()) {
                Copies.awaitInStep(sync, BOUND);
                former.primary().command("SET", "key:0", "lost");
                Awaitility.await()
                        .atMost(BOUND)
                        .until(() -> "lost".equals(target.primary().command("GET", "key:0")));
            }
            former.primary().kill();
            successor.resume();
            successor.command("REPLICAOF", "NO", "ONE");
            successor.command("SET", "after", "1");
            copy(Sync.from(Deployment.parse("redis://" + successor.host() + ":" + successor.port()))
                    .to(Deployment.parse(target.uri()))
                    .spool(folder.resolve("none")));
            assertThat(target.primary().command("MGET", "key:0", "after")).isEqualTo(List.of("kept", "1"));
        }
    }
}
