package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.internal.KeySlot;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Assertions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** After a cut-over, neither a late writer nor a repeated command loses a write. */
@Tag("long")
class ClosedSourceIT {

    private static final Duration BOUND = Duration.ofSeconds(60);

    @TempDir
    Path spool;

    private static CutOver cutOver(SyncSettings settings) throws InterruptedException {
        try (Sync sync = Copies.inStep(settings, BOUND)) {
            return sync.cutOver(Duration.ZERO, () -> true, line -> {});
        }
    }

    private static void rejectsWrites(LocalServer server) {
        server.command("CLIENT", "UNPAUSE");
        assertThatThrownBy(() -> server.command("SET", "late", "1")).hasMessageContaining("NOREPLICAS");
    }

    private static List<Object> settingsOf(LocalDeployment deployment) {
        return deployment.dataNodes().stream()
                .flatMap(node -> Stream.of("min-replicas-to-write", "min-replicas-max-lag")
                        .map(name -> node.command("CONFIG", "GET", name)))
                .toList();
    }

    @Test
    void aSecondRunDoesNotOverwriteTheTarget() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            source.primary().command("SET", "revenue", "100");
            SyncSettings settings = Copies.slow(source, target, spool).existing(Existing.REPLACE);
            cutOver(settings);
            target.primary().command("SET", "revenue", "150");

            assertThatThrownBy(() -> settings.start().close()).hasMessageContaining("--overwrite-cut-over");
            assertThat(target.primary().command("GET", "revenue")).isEqualTo("150");

            Copies.inStep(settings.existing(Existing.FAIL).overwriteCutOver(Instant.now()), BOUND)
                    .close();
            assertThat(target.primary().command("GET", "revenue")).isEqualTo("100");
        }
    }

    @Test
    void aSecondRunDoesNotOverwriteATargetWhoseMarkWasFlushed() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            source.primary().command("SET", "revenue", "100");
            SyncSettings settings = Copies.slow(source, target, spool).existing(Existing.REPLACE);
            cutOver(settings);
            target.primary().command("FLUSHALL");
            target.primary().command("SET", "revenue", "150");

            assertThatThrownBy(() -> settings.start().close()).hasMessageContaining("--overwrite-cut-over");
            assertThat(target.primary().command("GET", "revenue")).isEqualTo("150");

            CutOverOrder.reopenSource(Deployment.parse(source.uri()), Assertions::fail);
            Copies.inStep(settings.overwriteCutOver(Instant.now()), BOUND).close();
            Copies.inStep(settings, BOUND).close();
        }
    }

    @Test
    void theWayBackFromAClusterWithAnEmptiedShardIsRefused() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target =
                        LocalRedis.cluster().shards(3).replicas(0).start()) {
            Copies.fill(source, "order:", 300, 1);
            cutOver(Copies.slow(source, target, spool));
            SyncSettings back =
                    Copies.slow(target, source, spool.resolve("back")).existing(Existing.REPLACE);
            assertThat(back.preflight().obstacles()).isEmpty();
            target.primaries().stream()
                    .filter(server -> List.of().equals(server.command("KEYS", "lockstep:ck:{1bz}*")))
                    .findFirst()
                    .orElseThrow()
                    .restartEmpty();
            await().atMost(BOUND)
                    .ignoreException(SyncException.class) // until the cluster is up
                    .untilAsserted(() -> assertThat(back.preflight().obstacles().toString())
                            .contains("has restarted since the cut-over"));

            assertThatThrownBy(() -> back.start().close()).hasMessageContaining("--overwrite-cut-over");
            assertThat(Copies.count(source, "order:")).isEqualTo(300);
        }
    }

    @Test
    void theWayBackFromASnapshotOlderThanTheCutOverIsRefused() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target =
                        LocalRedis.standalone().config("appendonly", "no").start()) {
            source.primary().command("SET", "revenue", "100");
            SyncSettings settings = Copies.slow(source, target, spool);
            Copies.inStep(settings, BOUND).close();
            LocalServer server = target.primary();
            server.command("SAVE");
            cutOver(settings);
            server.kill();
            server.restart();

            SyncSettings back =
                    Copies.slow(target, source, spool.resolve("back")).existing(Existing.REPLACE);
            assertThatThrownBy(() -> back.start().close()).hasMessageContaining("may hold the last copy");
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aTargetThatRestartsWithoutItsMarkIsNotOverwritten(boolean isPromoted) throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target =
                        LocalRedis.standalone().config("appendonly", "no").start()) {
            source.primary().command("SET", "revenue", "100");
            SyncSettings settings = Copies.slow(source, target, spool);
            Copies.inStep(settings, BOUND).close();
            target.primary().command("SAVE");
            if (isPromoted) {
                Promotion.of(Deployment.parse(target.uri())).run(line -> {});
                assertThatThrownBy(() -> settings.start().close()).hasMessageContaining("--overwrite-cut-over");
            } else {
                cutOver(settings);
            }
            LocalServer server = target.primary();
            server.kill();
            server.restart();
            target.primary().command("SET", "revenue", "150");

            assertThatThrownBy(() -> settings.start().close()).hasMessageContaining("--overwrite-cut-over");
            if (!isPromoted) {
                assertThatThrownBy(() ->
                                settings.spool(spool.resolve("new")).start().close())
                        .hasMessageContaining("has closed the source");
            }
            assertThat(target.primary().command("GET", "revenue")).isEqualTo("150");
        }
    }

    @Test
    void theWayBackFromATargetThatHasLostItsDataIsRefused() throws InterruptedException {
        try (LocalDeployment a = LocalRedis.standalone().start();
                LocalDeployment b = LocalRedis.standalone().start()) {
            Copies.fill(a, "order:", 20, 1);
            cutOver(Copies.slow(a, b, spool));
            b.primary().restartEmpty();
            b.primary().command("SET", "health", "ok");
            SyncSettings back = Copies.slow(b, a, spool).existing(Existing.REPLACE);

            assertThatThrownBy(() -> Copies.inStep(back, BOUND).close()).hasMessageContaining("may hold the last copy");
            assertThat(Copies.count(a, "order:")).isEqualTo(20);

            b.primary().command("FLUSHALL");
            Copies.inStep(Copies.slow(a, b, spool), BOUND).close(); // an empty target may be filled again
        }
    }

    @Test
    void theSourceStaysClosedThroughARestartAndAFailoverUntilItIsReopened() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.sentinel()
                        .replicas(1)
                        .downAfter(Duration.ofSeconds(30))
                        .start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            LocalServer primary = source.primary();
            LocalServer replica = source.replicas().get(0);
            primary.command("SET", "key", "1");
            primary.command("CONFIG", "SET", "min-replicas-max-lag", "0");
            primary.command("CONFIG", "SET", "min-replicas-to-write", "1");
            List<Object> before = settingsOf(source);

            CutOver result = cutOver(Copies.slow(source, target, spool));

            rejectsWrites(primary);
            assertThat(result.sourceClosed()).isTrue();
            assertThat(result.openAfterRestart()).isEmpty();
            assertThat(result.held()).isZero();
            assertThat(primary.command("GET", "key")).isEqualTo("1");
            assertThat(replica.command("CONFIG", "GET", "min-replicas-to-write"))
                    .isEqualTo(List.of("min-replicas-to-write", "1000000"));
            primary.kill();
            primary.restart();
            rejectsWrites(primary);

            assertThat(CutOverOrder.reopenSource(Deployment.parse(source.uri()), Assertions::fail))
                    .hasSize(2);

            assertThat(settingsOf(source)).isEqualTo(before);
            primary.kill();
            primary.restart();
            assertThat(settingsOf(source)).isEqualTo(before);
        }
    }

    @Test
    void theWayBackReopensTheSourceOnlyWithConsent() throws InterruptedException {
        try (LocalDeployment a = LocalRedis.cluster().shards(2).replicas(0).start();
                LocalDeployment b = LocalRedis.standalone().start()) {
            Copies.fill(a, "order:", 20, 1);
            List<Object> before = settingsOf(a);
            cutOver(Copies.slow(a, b, spool));
            Copies.fill(b, "order:", 30, 1);
            SyncSettings back = Copies.slow(b, a, spool);

            assertThatThrownBy(() -> back.start().close()).hasMessageContaining("--existing replace");
            assertThat(back.existing(Existing.REPLACE).preflight().obstacles()).isEmpty();
            rejectsWrites(a.primary(KeySlot.of("late".getBytes(StandardCharsets.US_ASCII))));

            cutOver(back.existing(Existing.REPLACE));

            assertThat(settingsOf(a)).isEqualTo(before);
            assertThat(Copies.count(a, "order:")).isEqualTo(30);
            rejectsWrites(b.primary());
        }
    }

    @Test
    void aBackupOfAClosedSourceIsStale() throws InterruptedException {
        Path folder = spool.resolve("backup");
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start();
                RunningBackup backup = new RunningBackup(RunningBackup.of(source, folder), folder)) {
            backup.awaitMoment();

            cutOver(Copies.slow(source, target, spool));

            await().atMost(BOUND)
                    .untilAsserted(
                            () -> assertThat(BackupState.staleReason(folder).orElse(""))
                                    .contains("has closed the source"));
        }
    }

    @Test
    void theWayBackToAReopenedSourceMustNameTheCutOver() throws InterruptedException {
        try (LocalDeployment a = LocalRedis.standalone().start();
                LocalDeployment b = LocalRedis.standalone().start()) {
            Copies.fill(a, "order:", 20, 1);
            cutOver(Copies.slow(a, b, spool));
            CutOverOrder.reopenSource(Deployment.parse(a.uri()), Assertions::fail);
            Copies.fill(a, "order:", 30, 1);
            SyncSettings back = Copies.slow(b, a, spool).existing(Existing.REPLACE);

            assertThatThrownBy(() -> back.start().close()).hasMessageContaining("--overwrite-cut-over");
            assertThat(back.preflight().obstacles().toString()).contains("has been open to writes");
            assertThat(Copies.count(a, "order:")).isEqualTo(30);

            Copies.inStep(back.overwriteCutOver(Instant.now()), BOUND).close();
            assertThat(Copies.count(a, "order:")).isEqualTo(20);
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aSourceThatMustStayOpenNeedsTheOptionBeforeAnyPause(boolean isFiltered) throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            source.primary().command("SET", "order:1", "1");
            SyncSettings whole = Copies.slow(source, target, spool);
            SyncSettings settings = isFiltered ? whole.include("order:*") : whole;
            if (!isFiltered) {
                source.primary().command("ACL", "SETUSER", "default", "-config");
            }
            List<String> steps = new ArrayList<>();

            try (Sync sync = Copies.inStep(settings, BOUND)) {
                assertThatThrownBy(() -> sync.cutOver(Duration.ZERO, () -> true, steps::add))
                        .hasMessageContaining("--leave-source-open");
            }
            assertThat(steps).noneMatch(step -> step.contains("Pausing"));
            assertThat(settings.endsByCutOver(true).preflight().obstacles().toString())
                    .contains("--leave-source-open");

            assertThat(cutOver(settings.leaveSourceOpen(true)).sourceClosed()).isFalse();
            source.primary().command("CLIENT", "UNPAUSE");
            assertThat(source.primary().command("SET", "other", "1")).isEqualTo("OK");
        }
    }

    @Test
    void aSourceWhoseConfigurationCannotBeSavedIsNamed() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            source.primary().command("ACL", "SETUSER", "default", "-config", "+config|get", "+config|set");

            CutOver result = cutOver(Copies.slow(source, target, spool));

            rejectsWrites(source.primary());
            assertThat(result.openAfterRestart())
                    .singleElement()
                    .asString()
                    .endsWith(":" + source.primary().port());
        }
    }

    @Test
    void aCutOverThatFailsWhileItClosesTheSourceRestoresTheSettings() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.cluster().shards(2).replicas(0).start();
                LocalDeployment target = LocalRedis.standalone().start();
                Sync sync = Copies.inStep(Copies.slow(source, target, spool), BOUND)) {
            List<Object> before = settingsOf(source);
            LocalServer last = source.primary(KeySlot.COUNT - 1);
            Proof revokesThePermission =
                    () -> "OK".equals(last.command("ACL", "SETUSER", "default", "-config", "+config|get"));

            assertThatThrownBy(() -> sync.cutOver(Duration.ZERO, revokesThePermission, line -> {}))
                    .hasMessageContaining("NOPERM");

            assertThat(settingsOf(source)).isEqualTo(before);
            Copies.fill(source, "order:", 20, 1);
            assertThat(Copies.count(source, "order:")).isEqualTo(20);
        }
    }
}
