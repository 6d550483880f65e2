package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.internal.transfer.state.ShardRecord;
import dev.lockstep.topology.Deployment;
import java.nio.file.Path;
import java.time.Duration;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A server of a target cluster that is killed, and comes back with what it had saved some time before. */
@Tag("long")
class TargetRestartIT {

    private static final Duration BOUND = Duration.ofSeconds(60);
    /** Where the target does not keep its records of the copy. */
    private static final int ELSEWHERE = 16_000;

    @TempDir
    Path spool;

    private static LocalRedis saving(LocalRedis plan) {
        return plan.config("appendonly", "no").config("save", "\"\"");
    }

    private static ShardRecord record(LocalDeployment target) {
        return ShardRecord.parse(
                1,
                String.valueOf(target.primary(0).command("HGET", MetadataKeys.UNNAMED.recordsKey(), "1")),
                MetadataKeys.UNNAMED);
    }

    /** Waits until the copy has recorded that the target has everything, so that it would apply nothing again. */
    private static void awaitRemembered(LocalDeployment source, LocalDeployment target) {
        source.primary().command("SET", "last", "1");
        String info = String.valueOf(source.primary().command("INFO", "replication"));
        long written = Long.parseLong(info.replaceAll("(?s).*master_repl_offset:(\\d+).*", "$1"));
        Awaitility.await().atMost(BOUND).until(() -> record(target).offset() >= written);
    }

    @Test
    void whatItHasLostIsAppliedAgain() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target =
                        saving(LocalRedis.cluster().replicas(0)).start()) {
            SyncFailoverIT.count(source, 0);
            try (Sync sync = Copies.inStep(Copies.slow(source, target, spool), BOUND)) {
                SyncFailoverIT.count(source, 1);
                awaitRemembered(source, target);
                LocalServer server = target.primary(ELSEWHERE);
                server.command("SAVE");
                long generation = record(target).copyId();
                SyncFailoverIT.count(source, 2);
                awaitRemembered(source, target);
                server.kill();
                server.restart();
                SyncIT.assertEqual(source, target);
                assertThat(record(target).copyId()).as("no other full copy").isEqualTo(generation);
                assertThat(sync.progress().lanes()).hasSize(1);
            }
        }
    }

    @Tag("long")
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void transactionsThatTheServerSkipsInItsAofAreAppliedAgain(boolean isRewritten) throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone()
                        .config("appendonly", "yes")
                        .config("user", "default on nopass ~* &* +@all -@write")
                        .config("user", "mover on >password ~* &* +@all")
                        .start()) {
            LocalServer server = target.primary();
            Deployment asMover =
                    Deployment.parse("redis://mover:password@" + server.host() + ":" + server.port() + Copies.SLOW);
            Sync sync = Copies.inStep(
                    Sync.from(Deployment.parse(Copies.slow(source.uri())))
                            .to(asMover)
                            .spool(spool),
                    BOUND);
            try (sync) {
                source.primary().command("INCR", "counter");
                awaitRemembered(source, target);
                if (isRewritten) {
                    server.command("BGREWRITEAOF");
                }
                source.primary().command("INCR", "counter");
                awaitRemembered(source, target);
                server.kill();
                server.restart();
                SyncIT.assertEqual(source, target);
            }
        }
    }

    @Tag("long")
    @Test
    void theResumePointFollowsAReplicaThatIsSlowerThanWait() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target =
                        LocalRedis.sentinel().replicas(1).links(true).start()) {
            Sync sync = Copies.inStep(Copies.slow(source, target, spool), BOUND);
            try (sync) {
                LocalServer replica = target.replicas().get(0);
                target.link(target.primary(), replica).slow(Duration.ofMillis(400));
                source.primary().command("SET", "first", "1");
                String info = String.valueOf(source.primary().command("INFO", "replication"));
                long written = Long.parseLong(info.replaceAll("(?s).*master_repl_offset:(\\d+).*", "$1"));

                Awaitility.await()
                        .atMost(BOUND)
                        .pollInterval(Duration.ofMillis(10))
                        .until(() -> {
                            source.primary().command("INCR", "counter");
                            return record(target).offset() >= written;
                        });

                assertThat(replica.command("GET", "first")).isEqualTo("1");
            }
        }
    }

    @Test
    void whatComesFromBeforeTheCopyIsCopiedAnew() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target =
                        saving(LocalRedis.cluster().replicas(0)).start()) {
            LocalServer server = target.primary(ELSEWHERE);
            server.command("SAVE");
            SyncFailoverIT.count(source, 3);
            try (Sync sync = Copies.inStep(Copies.slow(source, target, spool), BOUND)) {
                long generation = record(target).copyId();
                server.kill();
                server.restart();
                SyncIT.assertEqual(source, target);
                assertThat(record(target).copyId()).isNotEqualTo(generation);
                assertThat(sync.progress().lanes()).hasSize(1);
            }
        }
    }
}
