package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Deployment;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A copy does not fill its source's memory, and reports when a target evicts or a source cannot save. */
@Tag("long")
class MemoryAndDiskIT {

    private static final Duration BOUND = Duration.ofSeconds(60);

    @TempDir
    Path spool;

    private static LocalRedis server() {
        return LocalRedis.standalone().config("repl-backlog-size", "32mb");
    }

    @ParameterizedTest
    @CsvSource({"noeviction, reject writes", "allkeys-lru, not find enough keys to evict"})
    void aBacklogThatWouldFillTheSourceIsRefused(String policy, String harm) throws InterruptedException {
        try (LocalDeployment source = server().config("maxmemory", "16mb")
                        .config("maxmemory-policy", policy)
                        .start();
                LocalDeployment target = server().start()) {
            Copies.fill(source, "key:", 1_000, 4_000);
            SyncSettings settings = Copies.slow(source, target, spool);
            String seen = settings.preflight().obstacles().get(0).toString();
            assertThat(seen)
                    .contains("of 16 MiB (maxmemory)", "32 MiB (repl-backlog-size)", harm, "--ignore-source-memory");
            assertThatThrownBy(settings::start)
                    .isInstanceOf(SyncException.class)
                    .hasMessageContaining(harm);
            assertThat(Copies.fullCopies(source.primaries())).isEqualTo("sync_full:0");
            assertThat(settings.ignoreSourceMemory(true).preflight().isClear()).isTrue();

            source.primary().command("CONFIG", "SET", "repl-backlog-size", seen.replaceFirst(".* to (\\d+kb).*", "$1"));
            try (Sync sync = Copies.inStep(settings, BOUND)) {
                for (int i = 0; i < 40; i++) {
                    Copies.fill(source, "key:", 100, 4_000);
                    Copies.awaitInStep(sync, BOUND);
                }
            }
            assertThat(Copies.count(source, "key:")).isEqualTo(1_000);
        }
    }

    @Test
    void aFullCacheIsCopiedWithAWarningIfItHasKeysToEvict() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone()
                        .config("repl-backlog-size", "1mb")
                        .start();
                LocalDeployment target = server().start()) {
            Copies.fill(source, "key:", 2_000, 4_000);
            evict(source.primary(), "allkeys-lru");
            SyncSettings settings = Copies.slow(source, target, spool.resolve("spool"));
            List<String> warnings = new CopyOnWriteArrayList<>();
            Backup backup = Backup.of(Deployment.parse(Copies.slow(source.uri())), spool.resolve("backup"))
                    .listener(new BackupListener() {
                        @Override
                        public void warning(String text) {
                            warnings.add(text);
                        }
                    });

            source.primary().command("CONFIG", "SET", "maxmemory-policy", "volatile-lru"); // and no key expires
            assertThat(settings.preflight().obstacles().toString()).contains("reject writes", "volatile-lru");
            assertThatThrownBy(settings::start).hasMessageContaining("reject writes");
            assertThatThrownBy(backup::once).hasMessageContaining("reject writes");

            source.primary().command("CONFIG", "SET", "maxmemory-policy", "allkeys-lru");
            Preflight preflight = settings.preflight();
            assertThat(preflight.obstacles()).isEmpty();
            assertThat(preflight.findings().toString()).contains("the node would evict keys");
            Copies.inStep(settings, BOUND).close();
            assertThat(Copies.count(target, "key:")).isPositive();

            // A source that still has the backlog of the copy would pass for that reason.
            source.primary().command("CONFIG", "SET", "repl-backlog-ttl", "1");
            await().atMost(BOUND)
                    .until(() -> String.valueOf(source.primary().command("INFO", "replication"))
                            .contains("repl_backlog_active:0"));
            Copies.fill(source, "more:", 2_000, 4_000); // the backlog has left room behind
            backup.once();
            assertThat(warnings).anyMatch(text -> text.contains("the node would evict keys"));
        }
    }

    private static void evict(LocalServer server, String policy) {
        server.command("CONFIG", "SET", "maxmemory-policy", policy);
        server.command("CONFIG", "SET", "maxmemory", "6mb");
        await().atMost(BOUND)
                .until(() -> !String.valueOf(server.command("INFO", "stats")).contains("evicted_keys:0"));
    }

    private static void stopEvicting(LocalServer server) {
        server.command("CONFIG", "SET", "maxmemory", "0");
    }

    @Test
    void aTargetThatEvictsIsNotLiveAndIsCopiedAnewOnceItStops() throws InterruptedException {
        try (LocalDeployment source = server().start();
                LocalDeployment target = server().start()) {
            Copies.fill(source, "key:", 2_000, 4_000);
            try (Sync sync = Copies.inStep(Copies.slow(source, target, spool), BOUND)) {
                evict(target.primary(), "allkeys-lru");
                SyncProgress.Lane lane = Copies.awaitTrouble(sync, BOUND, "Set its maxmemory-policy to noeviction");
                assertThat(lane.problem())
                        .startsWith("target node ")
                        .contains("has evicted keys")
                        .contains(":" + target.primary().port());
                assertThat(lane.phase()).isNotEqualTo(SyncProgress.Phase.LIVE);
                stopEvicting(target.primary());
                SyncIT.assertEqual(source, target);
            }
        }
    }

    /** Only keys that expire are evicted, so all of the copy's own signs are still there. */
    @Test
    void evictionsWhileTheCopyWasStoppedAreNoticed() throws InterruptedException {
        try (LocalDeployment source = server().start();
                LocalDeployment target =
                        LocalRedis.cluster().shards(2).replicas(0).start()) {
            try (Writer writer = new Writer(source)) {
                for (int i = 0; i < 4_000; i++) {
                    writer.send("SET", "key:" + i, "x".repeat(4_000), "EX", "9000");
                }
            }
            SyncSettings settings = Copies.slow(source, target, spool);
            Copies.inStep(settings, BOUND).close();
            evict(target.primaries().get(1), "volatile-lru");
            stopEvicting(target.primaries().get(1));
            Copies.inStep(settings, BOUND).close();
            assertThat(Copies.count(target, "key:")).isEqualTo(4_000);
            Copies.inStep(settings, BOUND).close();
            assertThat(Copies.fullCopies(source.primaries())).isEqualTo("sync_full:2");
        }
    }

    @Test
    void aSourceThatCannotSaveIsNamed() throws InterruptedException, IOException {
        try (LocalDeployment source =
                        server().config("repl-diskless-sync", "no").start();
                LocalDeployment target = server().start()) {
            LocalServer server = source.primary();
            server.command("SET", "key", "value");
            Path file = Path.of(setting(server, "dir"), setting(server, "dbfilename"));
            Files.createDirectory(file); // no snapshot can be renamed to this
            SyncSettings settings = Copies.slow(source, target, spool);
            try (Sync sync = settings.start()) {
                Copies.awaitTrouble(sync, BOUND, "cannot save a snapshot");
            }
            assertThat(settings.preflight().findings().toString()).contains("failed to save its last snapshot");
            server.command("CONFIG", "SET", "repl-diskless-sync", "yes");
            Copies.inStep(settings, BOUND).close();
            SyncIT.assertEqual(source, target);
        }
    }

    private static String setting(LocalServer server, String name) {
        return String.valueOf(((List<?>) server.command("CONFIG", "GET", name)).get(1));
    }
}
