package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalEndpoint;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Deployment;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** A replica is promoted, its former primary returns, and the application stays with that one. */
@Tag("long")
class AbandonedSourceIT {

    private static final Duration BOUND = Duration.ofSeconds(60);

    private final LocalDeployment source = LocalRedis.standalone()
            .replicas(1)
            .config("repl-diskless-sync-delay", "0")
            .start();
    private final LocalDeployment target = LocalRedis.standalone().start();
    private final LocalServer former = source.primary();
    private final LocalServer promoted = source.replicas().get(0);

    @TempDir
    Path folder;

    @AfterEach
    void stopServers() {
        source.close();
        target.close();
    }

    private SyncSettings settings(Way way) throws IOException {
        Copies.fill(source, "order:", 100, 1);
        await().atMost(BOUND).until(() -> promoted.command("GET", "order:99") != null);
        return Sync.from(DocumentedUsers.create(source, way == Way.PSYNC ? "copier" : "scanner"))
                .to(Deployment.parse(Copies.slow(target.uri())))
                .spool(folder.resolve("spool"))
                .way(way);
    }

    private void failOverAndRestart() {
        former.command("SAVE");
        former.kill();
        promoted.command("REPLICAOF", "NO", "ONE");
        writeAndAwait("promoted");
        former.restart();
    }

    private void writeAndAwait(String key) {
        promoted.command("SET", key, "1");
        awaitInTarget(key);
    }

    private void awaitInTarget(String key) {
        await().atMost(BOUND).until(() -> target.primary().command("GET", key) != null);
    }

    private void writeToFormerUntil(BooleanSupplier condition) {
        await().atMost(BOUND).until(() -> {
            former.command("INCR", "visits");
            return condition.getAsBoolean();
        });
    }

    private void abandonAndFlush(Sync sync) throws InterruptedException {
        failOverAndRestart();
        writeToFormerUntil(() -> sync.progress().toString().contains(former.port() + " are not being copied"));
        assertThat(sync.awaitInStep(Duration.ofMillis(200))).isFalse();
        promoted.command("DEL", "order:0");
        await().atMost(BOUND).until(() -> Copies.count(target, "order:") == 99);
        promoted.command("FLUSHALL");
        promoted.command("MSET", "after", "1", "order:1", "after");
        assertThat(Copies.awaitTrouble(sync, BOUND, "copying is paused").problem())
                .contains("restart sync", former.port() + " a replica");
        assertThat(Copies.count(target, "order:")).isEqualTo(99);
        assertThat(target.primary().command("GET", "order:1")).isEqualTo("x");
    }

    @ParameterizedTest
    @EnumSource(names = {"PSYNC", "KEY_BY_KEY"})
    void aFlushWaitsUntilTheFormerPrimaryIsDemoted(Way way) throws Exception {
        try (Sync sync = Copies.inStep(settings(way), BOUND)) {
            abandonAndFlush(sync);
            former.kill();
            Copies.awaitTrouble(sync, BOUND, "To apply the flush");
            assertThat(Copies.count(target, "order:")).isEqualTo(99);
            former.restart();
            former.command("REPLICAOF", promoted.host(), "" + promoted.port());
            awaitInTarget("after");
            await().atMost(BOUND).until(() -> sync.progress().isInStep());
            assertThat(Copies.count(target, "order:")).isEqualTo(1);
        }
    }

    @ParameterizedTest
    @EnumSource(names = {"PSYNC"})
    void aRestartReturnsToTheUriWithoutTheOtherServersFlush(Way way) throws Exception {
        SyncSettings settings = settings(way);
        try (Sync sync = Copies.inStep(settings, BOUND)) {
            abandonAndFlush(sync);
        }
        former.command(
                "CONFIG",
                "SET",
                "repl-diskless-sync",
                "yes",
                "repl-diskless-sync-delay",
                "2"); // the spool is read first
        try (Sync sync = settings.start()) {
            assertThatThrownBy(() -> sync.awaitInStep(BOUND)).hasMessageContaining("has lost writes");
        }
        assertThat(target.primary().command("GET", "promoted")).isEqualTo("1");
        try (Sync sync = settings.acceptLoss(Instant.now()).start()) {
            await().atMost(BOUND)
                    .failFast(() -> assertThat(target.primary().command("GET", "order:2"))
                            .isNotNull())
                    .until(() -> target.primary().command("GET", "visits") != null);
            Copies.awaitInStep(sync, BOUND);
            assertThat(Copies.count(target, "order:")).isEqualTo(100);
        }
    }

    @Tag("full")
    @ParameterizedTest
    @EnumSource(names = {"KEY_BY_KEY"})
    void restartVariants(Way way) throws Exception {
        aRestartReturnsToTheUriWithoutTheOtherServersFlush(way);
    }

    @ParameterizedTest
    @EnumSource(names = {"PSYNC"})
    void anAddressMovesAwayFromItsOpenConnectionsAndBack(Way way) throws Exception {
        promoted.command("REPLICAOF", "NO", "ONE");
        promoted.command("SET", "order:1", "1");
        try (LocalEndpoint endpoint = LocalEndpoint.to(promoted);
                Sync sync = Copies.inStep(
                        Sync.from(Deployment.parse(Copies.slow(endpoint.uri())))
                                .to(Deployment.parse(Copies.slow(target.uri())))
                                .spool(folder)
                                .way(way),
                        BOUND)) {
            endpoint.moveTo(former);
            writeToFormerUntil(() -> sync.progress().toString().contains("now points to a different primary"));
            assertThatThrownBy(() -> sync.cutOver(BOUND, () -> true, step -> {}))
                    .hasMessageContaining("Do not switch");
            promoted.command("FLUSHALL");
            Copies.awaitTrouble(sync, BOUND, "copying is paused");
            assertThat(Copies.count(target, "order:")).isEqualTo(1);
            endpoint.moveTo(promoted);
            writeAndAwait("after");
            Copies.awaitInStep(sync, BOUND);
            assertThat(Copies.count(target, "order:")).isZero();
        }
    }

    @Tag("full")
    @ParameterizedTest
    @EnumSource(names = {"KEY_BY_KEY"})
    void addressMoveVariants(Way way) throws Exception {
        anAddressMovesAwayFromItsOpenConnectionsAndBack(way);
    }

    @Test
    void pingsExpiriesAndSavesOfTheFormerPrimaryAreNoWrites() throws Exception {
        try (Sync sync = Copies.inStep(settings(Way.PSYNC), BOUND);
                LocalDeployment replica = LocalRedis.standalone().start()) {
            former.command("EVAL", "for i = 1, 600 do redis.call('SET', 'session:' .. i, 1, 'PX', 100 * i) end", "0");
            failOverAndRestart();
            former.command("CONFIG", "SET", "repl-ping-replica-period", "1");
            await().atMost(BOUND).until(() -> former.calls("command|info") > 0); // its counters have been read
            replica.primary().command("REPLICAOF", former.host(), "" + former.port());
            former.command("PUBLISH", "channel", "message");
            int sessions = ((List<?>) former.command("KEYS", "session:*")).size();
            await().atMost(BOUND).until(() -> ((List<?>) former.command("KEYS", "session:*")).size() < sessions - 20);
            await().atMost(BOUND).ignoreExceptions().until(() -> former.command("SAVE") != null);
            promoted.command("FLUSHALL");
            writeAndAwait("after");
            Copies.awaitInStep(sync, BOUND);
            assertThat(Copies.count(target, "order:")).isZero();
        }
    }

    @Test
    void aBackupIsStaleUntilItIsRestartedWithTheUri() throws Exception {
        Path directory = folder.resolve("backup");
        Backup backup = Backup.of(DocumentedUsers.create(source, "copier"), directory);
        try (RunningBackup running = new RunningBackup(backup, directory)) {
            running.awaitMoment();
            former.kill();
            promoted.command("REPLICAOF", "NO", "ONE");
            running.awaitMoment();
            former.restart();
            writeToFormerUntil(() -> BackupState.staleReason(directory).isPresent());
            running.awaitMoment();
            assertThat(running.warnings).anyMatch(text -> text.startsWith("The backup is stale"));
        }
        assertThat(BackupState.staleReason(directory).orElseThrow()).contains("restart backup");
        assertThatThrownBy(() -> Restore.latest(directory)).hasMessageContainingAll("stale", "--until latest");
        assertThat(Restore.from(directory)
                        .latestDespiteLoss()
                        .to(Deployment.parse(Copies.slow(target.uri())))
                        .check()
                        .warnings())
                .anyMatch(text -> text.contains("stale"));
        backup.once();
        assertThat(BackupState.staleReason(directory)).isEmpty();
    }
}
