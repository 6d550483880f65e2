package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.internal.backup.archive.BackupFolder;
import dev.lockstep.sync.internal.backup.archive.MadeBackup;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.internal.KeySlot;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What happens to real servers while they are backed up, and what then comes back. */
@Tag("long")
class BackupNightIT {
    @TempDir
    Path folder;

    private static Deployment uri(LocalDeployment deployment) {
        return Deployment.parse(Copies.slow(deployment.uri()));
    }

    private BackupListing.Incident awaitIncident(String what) {
        return Awaitility.await(what)
                .atMost(RunningBackup.BOUND)
                .until(
                        () -> BackupListing.of(folder).incidents().stream()
                                .filter(one -> one.what().contains(what))
                                .findFirst(),
                        Optional::isPresent)
                .orElseThrow();
    }

    @Test
    void aFlushUnderASecretNameAndAnEmptyRestartAreNamedAndUndone() throws Exception {
        LocalRedis plan = LocalRedis.standalone().config("repl-diskless-sync-delay", "0");
        try (LocalDeployment source =
                        plan.config("rename-command", "FLUSHDB flushdb-7f3a").start();
                LocalDeployment target = plan.start();
                RunningBackup running = new RunningBackup(RunningBackup.of(source, folder), folder)) {
            LocalServer server = source.primary();
            server.command("SET", "early", "1");
            running.awaitMoment();
            server.command("SET", "last", "2");
            server.command("flushdb-7f3a");
            server.command("SET", "after", "3");
            BackupListing.Incident flush = awaitIncident("FLUSHDB in database 0");
            running.awaitMoment();
            server.kill();
            server.restartEmpty();
            BackupListing.Incident restart = awaitIncident("come back with 0 of 1 keys");

            Restore.named(folder, flush.moment()).to(uri(target)).run();
            assertThat(target.primary().command("MGET", "early", "last", "after"))
                    .isEqualTo(Arrays.asList("1", "2", null));
            Restore.named(folder, restart.moment())
                    .to(uri(target))
                    .with(settings -> settings.existing(Existing.WIPE))
                    .run();
            assertThat(target.primary().command("KEYS", "*")).isEqualTo(List.of("after"));
            assertThat(running.warnings).anyMatch(text -> text.contains("--until " + flush.moment()));
        }
    }

    @Test
    void theMomentBeforeARestartHasTheWritesSinceThePeakOfKeys() throws Exception {
        try (LocalDeployment source =
                LocalRedis.standalone().config("repl-diskless-sync-delay", "0").start()) {
            LocalServer server = source.primary();
            server.command("EVAL", "for i = 1, 1000 do redis.call('SET', 'key:' .. i, i) end", "0");
            BackupListing.Incident restart;
            try (RunningBackup running = new RunningBackup(RunningBackup.of(source, folder), folder)) {
                running.awaitMoment();
                server.command("EVAL", "for i = 1, 100 do redis.call('EXPIRE', 'key:' .. i, 0) end", "0");
                server.command("SET", "orders", "100");
                running.awaitMoment();
                server.kill();
                server.restartEmpty();
                restart = awaitIncident("come back with 0");
            }

            LoadResult result =
                    Restore.named(folder, restart.moment()).to(uri(source)).run();
            assertThat(server.command("GET", "orders")).isEqualTo("100");
            assertThat(result.targetKeys()).isEqualTo(901);
            assertThat(restart.pinned()).isTrue();
        }
    }

    @Test
    void aRenamedWriteComesBackIntoAPlainServerAndIntoItsSource() throws Exception {
        try (LocalDeployment source = LocalRedis.standalone()
                        .config("repl-diskless-sync-delay", "0")
                        .config("rename-command", "SREM srem-7f3a")
                        .start();
                LocalDeployment plain = LocalRedis.standalone().start()) {
            Backup backup = RunningBackup.of(source, folder);
            source.primary().command("SADD", "set", "stays", "goes");
            backup.once();
            source.primary().command("srem-7f3a", "set", "goes");
            backup.once();

            for (LocalDeployment target : List.of(plain, source)) {
                Restore.latest(folder)
                        .to(uri(target))
                        .with(settings -> settings.existing(Existing.WIPE))
                        .run();
                assertThat(target.primary().command("SMEMBERS", "set")).isEqualTo(List.of("stays"));
            }
        }
    }

    @Test
    void aSlotThatIsHalfMovedStopsNoMoment() throws Exception {
        try (LocalDeployment source = LocalRedis.cluster()
                        .replicas(0)
                        .config("repl-diskless-sync-delay", "0")
                        .start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            int number = KeySlot.of("b".getBytes(StandardCharsets.UTF_8));
            String slot = Integer.toString(number);
            LocalServer giver = source.primary(number);
            LocalServer receiver = source.primaries().stream()
                    .filter(node -> node != giver)
                    .findFirst()
                    .orElseThrow();
            Backup backup = RunningBackup.of(source, folder);
            giver.command("MSET", "{b}moved", "1", "{b}stays", "2");
            try (RunningBackup running = new RunningBackup(backup, folder)) {
                running.awaitMoment();
                receiver.command(
                        "CLUSTER", "SETSLOT", slot, "IMPORTING", String.valueOf(giver.command("CLUSTER", "MYID")));
                giver.command(
                        "CLUSTER", "SETSLOT", slot, "MIGRATING", String.valueOf(receiver.command("CLUSTER", "MYID")));
                giver.command("MIGRATE", "127.0.0.1", Integer.toString(receiver.port()), "{b}moved", "0", "30000");
                giver.command("SET", "{b}stays", "3");
                running.awaitMoment();
                backup.moment("open");
            }

            assertThatThrownBy(
                            Restore.latest(folder).to(uri(source)).with(settings -> settings.existing(Existing.KEEP))
                                    ::run)
                    .hasMessageContainingAll(
                            "open (migrating or importing) slots: " + slot, "--cluster fix", "unchanged");
            for (Restore moment : List.of(Restore.latest(folder), Restore.named(folder, "open"))) {
                moment.to(uri(target))
                        .with(settings -> settings.existing(Existing.WIPE))
                        .run();
                assertThat(target.primary().command("MGET", "{b}moved", "{b}stays"))
                        .isEqualTo(List.of("1", "3"));
            }
        }
    }

    @Test
    void aRestoreOutlastsAReshardingOfItsTargetAndSaysIfItSelectsNothing() throws Exception {
        try (LocalDeployment source = LocalRedis.standalone()
                        .config("repl-diskless-sync-delay", "0")
                        .start();
                LocalDeployment target = LocalRedis.cluster().replicas(0).start()) {
            source.primary().command("EVAL", "for i = 1, 500 do redis.call('SET', 'key:' .. i, i) end", "0");
            RunningBackup.of(source, folder).once();
            LocalServer giver = target.primary(0);
            LocalServer receiver = target.primary(KeySlot.COUNT - 1);
            String slot = Integer.toString(KeySlot.of("key:4".getBytes(StandardCharsets.UTF_8)));
            AtomicBoolean hasMoved = new AtomicBoolean();
            LoadListener resharding = new LoadListener() {
                @Override
                public void progress(Phase phase, long bytes, long of) {
                    if (phase == Phase.LOAD && hasMoved.compareAndSet(false, true)) {
                        giver.command(
                                "CLUSTER",
                                "SETSLOT",
                                slot,
                                "MIGRATING",
                                String.valueOf(receiver.command("CLUSTER", "MYID")));
                    }
                }

                @Override
                public void warning(String text) {
                    if (text.contains("Waiting up to")) {
                        giver.command("CLUSTER", "SETSLOT", slot, "STABLE");
                    }
                }
            };
            Load load = Restore.latest(folder).to(uri(target));

            LoadResult result = load.with(settings -> settings.existing(Existing.KEEP))
                    .listener(resharding)
                    .run();
            assertThat(result.targetKeys()).isEqualTo(500);
            assertThat(result.warnings()).anyMatch(text -> text.contains("Waiting up to"));

            giver.command("SET", "lockstep:load:{b}:nosuch:1", "left over");
            List<String> warnings = new ArrayList<>();
            Load misspelt = load.with(settings -> settings.include("nosuch:*")).listener(new LoadListener() {
                @Override
                public void warning(String text) {
                    warnings.add(text);
                }
            });
            assertThatThrownBy(misspelt::check).hasMessageContaining("No key in the files matches");
            assertThat(warnings).anyMatch(text -> text.contains("An interrupted restore or file import"));
        }
    }

    @Test
    void aBackupDoesNotBuildOnADamagedSnapshot() throws Exception {
        try (LocalDeployment source =
                LocalRedis.standalone().config("repl-diskless-sync-delay", "0").start()) {
            source.primary().command("SET", "key", "right");
            RunningBackup.of(source, folder).once();
            Path snapshot = MadeBackup.files(folder, ".*base.rdb").get(0);
            Files.writeString(
                    snapshot,
                    Files.readString(snapshot, StandardCharsets.ISO_8859_1).replace("right", "wrong"),
                    StandardCharsets.ISO_8859_1);

            RunningBackup.of(source, folder).once();

            assertThat(MadeBackup.data(MadeBackup.choice(folder).latest())).contains("right");
        }
    }

    @Test
    void aRestoreOutlastsTheTimeoutOfIdleClientsAndNamesAKeyThatItMayNotAccess() throws Exception {
        try (LocalDeployment source = LocalRedis.standalone()
                        .config("repl-diskless-sync-delay", "0")
                        .start();
                LocalDeployment target =
                        LocalRedis.standalone().config("timeout", "4").start()) {
            source.primary().command("EVAL", "for i = 1, 80 do redis.call('SET', 'key:' .. i, i) end", "0");
            RunningBackup.of(source, folder).once();
            target.primary().command("ACL", "SETUSER", "narrow", "on", ">secret", "~key:*", "+@all");
            Deployment narrow = Deployment.parse(Copies.slow(target.uri().replace("://", "://narrow:secret@")));
            assertThatThrownBy(Restore.latest(folder).to(narrow)::run).hasMessageContaining("~lockstep:*");

            LoadResult result = Restore.latest(folder)
                    .to(uri(target))
                    .with(settings -> settings.keysPerSecond(10))
                    .run();

            assertThat(result.targetKeys()).isEqualTo(80);
            assertThat(result.warnings()).isEmpty();
        }
    }

    @Test
    void theKeysOfARestoreThatWasStoppedAreNotKept() throws Exception {
        try (LocalDeployment source =
                LocalRedis.standalone().config("repl-diskless-sync-delay", "0").start()) {
            source.primary().command("EVAL", "for i = 1, 600 do redis.call('SET', 'key:' .. i, i) end", "0");
            RunningBackup.of(source, folder).once();
            Load load = Restore.latest(folder).to(uri(source));
            Load replace = load.with(settings -> settings.existing(Existing.REPLACE));
            Load keep = load.with(settings -> settings.existing(Existing.KEEP));
            stopEarly(
                    replace.with(settings -> settings.mapPrefix("key:", "old:").include("key:*")), source, "old:");
            assertThat(keep.run().warnings()).anyMatch(text -> text.contains("has not finished"));

            stopEarly(replace, source, "everything");
            assertThatThrownBy(keep::run)
                    .hasMessageContainingAll("has not finished", "--existing replace", "unchanged");
            replace.run();
            assertThat(keep.run().targetKeys()).isEqualTo(600);
        }
    }

    private static void stopEarly(Load load, LocalDeployment target, String selection) throws InterruptedException {
        Thread slow = new Thread(() -> assertThatThrownBy(load.with(settings -> settings.keysPerSecond(1))::run));
        slow.start();
        Awaitility.await()
                .atMost(RunningBackup.BOUND)
                .until(() -> String.valueOf(target.primary().command("GET", MetadataKeys.UNNAMED.unfinishedLoadKey()))
                        .contains(selection));
        slow.interrupt();
        slow.join();
    }

    @Test
    void aTargetWithoutFunctionsTakesTheKeysAsItsRefusalAdvises() throws Exception {
        String code = "#!lua name=a\nredis.register_function('f', function() end)";
        Path snapshot = Files.writeString(
                folder.resolve("dump.rdb"),
                "REDIS0010\u00f5" + (char) code.length() + code + "\u00fe\0\0\1k\1v\u00ff" + "\0".repeat(8),
                StandardCharsets.ISO_8859_1);
        try (LocalDeployment target = LocalRedis.standalone().start()) {
            Assumptions.assumeFalse(Releases.knows(target, "FUNCTION"), "only a server before 7.0 has no functions");
            Load load = Load.from(snapshot).to(uri(target));

            assertThatThrownBy(load::run).hasMessageContaining("--exclude 'lockstep:*'");
            assertThat(load.with(settings -> settings.exclude("lockstep:*"))
                            .run()
                            .targetKeys())
                    .isOne();
        }
    }

    @Test
    void theUploadedCopyOfABusySourceHasAMomentSoonAfterItsSnapshot(@TempDir Path copy) throws Exception {
        try (LocalDeployment source = LocalRedis.standalone()
                        .config("repl-diskless-sync-delay", "0")
                        .start();
                RunningBackup running =
                        new RunningBackup(RunningBackup.of(source, folder).after(MadeBackup.uploadTo(copy)), folder)) {
            Instant reaches = Awaitility.await(running.warnings.toString())
                    .atMost(RunningBackup.BOUND)
                    .until(
                            () -> {
                                source.primary().command("INCR", "count");
                                return BackupListing.find(folder)
                                        .flatMap(BackupListing::upload)
                                        .flatMap(BackupListing.Upload::reaches);
                            },
                            Optional::isPresent)
                    .orElseThrow();

            assertThat(FolderCheck.of(copy, LoadListener.NONE).restores())
                    .hasValueSatisfying(time -> assertThat(time).isAfterOrEqualTo(reaches));
        }
    }

    @Test
    void anUploadThatHangsKeepsTheExpiredRuns() throws Exception {
        Duration second = Duration.ofSeconds(1);
        try (LocalDeployment source =
                LocalRedis.standalone().config("repl-diskless-sync-delay", "0").start()) {
            Path hangs = Files.createTempFile(folder, "hangs", "");
            Path dir = folder.resolve("backup");
            List<String> upload = List.of("sh", "-c", "while [ -e \"$0\" ]; do sleep 0.1; done", hangs.toString());
            try (RunningBackup running = new RunningBackup(
                    RunningBackup.of(source, dir)
                            .every(second)
                            .keep(second)
                            .uploadLag(second)
                            .after(upload),
                    dir)) {
                try {
                    Awaitility.await().atMost(RunningBackup.BOUND).until(() -> {
                        source.primary().command("INCR", "count");
                        return BackupState.find(dir).isPresent()
                                && BackupFolder.open(dir).runs().size() > 5;
                    });
                    assertThat(running.warnings).anyMatch(text -> text.contains("is blocking the upload"));
                } finally {
                    Files.delete(hangs);
                }
                Path first = BackupFolder.open(dir).runs().get(0).folder();
                Awaitility.await().atMost(RunningBackup.BOUND).until(() -> Files.notExists(first));
            }
        }
    }
}
