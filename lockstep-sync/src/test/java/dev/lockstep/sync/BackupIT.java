package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.internal.backup.archive.BackupFolder;
import dev.lockstep.sync.internal.backup.archive.MadeBackup;
import dev.lockstep.sync.internal.transfer.spool.Spool;
import dev.lockstep.topology.Deployment;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Backups of real servers, and what is restored from them. */
@Tag("long")
class BackupIT {

    @TempDir
    Path temp;

    private Path folder() {
        return temp.resolve("backup");
    }

    private static Deployment uri(LocalDeployment deployment) {
        return Deployment.parse(Copies.slow(deployment.uri()));
    }

    private static LocalRedis quick(LocalRedis plan) {
        return plan.config("repl-diskless-sync-delay", "0");
    }

    private static void replace(Load load) throws InterruptedException {
        load.with(settings -> settings.existing(Existing.REPLACE)).run();
    }

    private List<Path> files(String ending) throws IOException {
        try (Stream<Path> all = Files.walk(folder())) {
            return all.filter(file -> file.toString().endsWith(ending)).sorted().toList();
        }
    }

    private Path firstRun() {
        return BackupFolder.open(folder()).runs().get(0).folder();
    }

    private static String digest(LocalDeployment deployment) {
        return String.valueOf(deployment.primary().command("DEBUG", "DIGEST"));
    }

    @Test
    void aPlainServerLoadsARunAndAMomentOfIt() throws Exception {
        try (LocalDeployment any = LocalRedis.standalone().start()) {
            Assumptions.assumeTrue(Releases.knows(any, "FUNCTION"), "a server before 7.0 reads no manifest");
        }
        LocalRedis plan = quick(LocalRedis.standalone()).config("enable-debug-command", "yes");
        try (LocalDeployment source = plan.start();
                LocalDeployment plain = plan.start();
                Writer writer = new Writer(source)) {
            DataSet.write(writer, 0);
            Backup backup = RunningBackup.of(source, folder());
            String marked;
            try (RunningBackup running = new RunningBackup(backup, folder())) {
                running.awaitMoment();
                DataSet.write(writer, 1);
                source.primary().command("PUBLISH", "channel", "no data");
                source.primary()
                        .command(
                                "EVAL",
                                "redis.call('SELECT', 1) redis.call('SET', 'a', 1) redis.call('INCR', 'a')",
                                "0");
                marked = digest(source);
                backup.moment("marked");
                DataSet.change(writer);
                running.awaitMoment();
                assertThatThrownBy(backup::once).hasMessageContaining("Another backup (process ");
            }

            assertThat(startedFrom(plain, firstRun())).isEqualTo(digest(source));
            Path cut = Restore.named(folder(), "marked")
                    .into(temp.resolve("into"), LoadListener.NONE)
                    .get(0)
                    .path();
            assertThat(startedFrom(plain, cut)).isEqualTo(marked);
            for (Path file : files("")) {
                assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
                        .as("%s", file)
                        .endsWith("------");
            }
            assertThatThrownBy(RunningBackup.of(plain, folder())::once).hasMessageContaining("is a backup of");
        }
    }

    /** The digest of a server after it has loaded a copy of a folder. */
    static String startedFrom(LocalDeployment server, Path folder) throws IOException {
        Path own = ServerFolders.of(server).resolve("appendonlydir");
        LocalServer node = server.primary();
        node.kill();
        Spool.remove(own);
        Files.createDirectory(own);
        try (Stream<Path> files = Files.list(folder.resolve("appendonlydir"))) {
            for (Path file : files.toList()) {
                Files.copy(file, own.resolve(file.getFileName()));
            }
        }
        node.restart();
        return digest(server);
    }

    @Test
    void anotherReplicationIdAtTheSourcesAddressIsReported() {
        try (LocalDeployment source = quick(LocalRedis.standalone()).start();
                RunningBackup running = new RunningBackup(RunningBackup.of(source, folder()), folder())) {
            running.awaitMoment();
            source.primary().restartEmpty();

            Awaitility.await()
                    .atMost(RunningBackup.BOUND)
                    .untilAsserted(() -> assertThat(running.warnings)
                            .anyMatch(text -> text.contains("because the replication ID of")));
        }
    }

    @Test
    void aBackupOfReplicasOutlastsARestartAndAFailover() throws Exception {
        try (LocalDeployment source = quick(LocalRedis.sentinel()).start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            LocalServer first = source.primary();
            String forks = Copies.fullCopies(List.of(first));
            Backup backup = RunningBackup.of(source, folder());
            first.command("RPUSH", "list", "in the snapshot");
            first.command("SET", "session", "1", "EX", "1000");
            Instant early = backup.once().latest().orElseThrow();
            first.command("RPUSH", "list", "while it was stopped");
            try (RunningBackup running = new RunningBackup(backup, folder())) {
                running.awaitMoment();
                assertThat(Copies.fullCopies(List.of(first))).isEqualTo(forks);
                first.kill();
                Awaitility.await()
                        .atMost(RunningBackup.BOUND)
                        .ignoreExceptions()
                        .until(() -> source.primary() != first);
                source.primary().command("RPUSH", "list", "after the failover");
                running.awaitMoment();
            }

            Load.from(folder()).to(uri(target)).run();
            assertThat(target.primary().command("LLEN", "list")).isEqualTo(3L);
            assertThat(files(".base.rdb")).as("the run has gone on").hasSize(1);
            long trueTime = (Long) target.primary().command("PTTL", "session");
            replace(Restore.at(folder(), early).asThenTo(uri(target)));
            assertThat(target.primary().command("LLEN", "list")).isEqualTo(1L);
            assertThat((Long) target.primary().command("PTTL", "session")).isBetween(trueTime + 1, 1_000_000L);

            BackupState.Gap gap = BackupState.of(folder()).gaps().get(0);
            assertThat(gap.why()).isEqualTo("the backup was not running");
            assertThatThrownBy(() -> Restore.at(folder(), gap.from().plusMillis(1)))
                    .hasMessageContainingAll(
                            "in a gap", gap.from().toString(), gap.to().toString());
        }
    }

    @Test
    void someKeysComeBackBesideTheLivingOnesAndTheirFunctions() throws Exception {
        try (LocalDeployment source = quick(LocalRedis.standalone()).start()) {
            Assumptions.assumeTrue(Releases.knows(source, "FUNCTION"), "a server before 7.0 has no functions");
            LocalServer server = source.primary();
            String library = "#!lua name=app\nredis.register_function('version', function() return %d end)";
            Backup backup = RunningBackup.of(source, folder());
            server.command("FUNCTION", "LOAD", library.formatted(1));
            server.command("SET", "cart:1", "old");
            backup.once();
            server.command("FUNCTION", "LOAD", "REPLACE", library.formatted(2));
            Instant before = backup.once().latest().orElseThrow();
            server.command("FUNCTION", "LOAD", "REPLACE", library.formatted(3));
            server.command("MSET", "cart:1", "new", "draft", "1");
            server.command("RENAME", "draft", "cart:2");
            backup.once();
            UnaryOperator<SyncSettings> carts =
                    settings -> settings.include("cart:*").mapPrefix("cart:", "old:cart:");

            assertThatThrownBy(Restore.latest(folder()).to(uri(source)).with(carts)::run)
                    .hasMessageContainingAll("RENAME", "a spare server", "The target is unchanged");
            LoadResult result =
                    Restore.at(folder(), before).to(uri(source)).with(carts).run();

            assertThat(server.command("MGET", "cart:1", "old:cart:1")).isEqualTo(List.of("new", "old"));
            assertThat(server.command("FCALL", "version", "0")).isEqualTo(3L);
            assertThat(result.warnings()).anyMatch(warning -> warning.contains("function libraries"));
        }
    }

    @Test
    void overASlowNetworkAMomentIsStillJustBeforeItsSecond() throws Exception {
        try (LocalDeployment source = quick(LocalRedis.standalone()).links(true).start()) {
            source.clientLink(source.primary()).slow(Duration.ofMillis(80));
            try (RunningBackup running = new RunningBackup(RunningBackup.of(source, folder()), folder())) {
                Awaitility.await()
                        .atMost(RunningBackup.BOUND)
                        .ignoreException(SyncException.class)
                        .untilAsserted(() -> {
                            Instant second = running.awaitMoment().truncatedTo(ChronoUnit.SECONDS);
                            assertThat(Restore.at(folder(), second).time()).isBetween(second.minusMillis(100), second);
                        });
            }
        }
    }

    @Test
    void aRunThatHasLostAFileIsReplaced() throws Exception {
        try (LocalDeployment source = quick(LocalRedis.standalone()).start()) {
            Backup backup = RunningBackup.of(source, folder());
            try (RunningBackup running = new RunningBackup(backup, folder())) {
                running.awaitMoment();
                Files.delete(files(".base.rdb").get(0));
                running.awaitMoment();
                assertThat(running.warnings).anyMatch(warning -> warning.contains("base.rdb is missing"));
            }
            assertThat(files(".base.rdb")).hasSize(1);
        }
    }

    @Test
    void onceTakesASnapshotThatIsDueAndHandsARunOnBeforeItDeletesIt() throws Exception {
        try (LocalDeployment source = quick(LocalRedis.standalone()).start()) {
            Backup backup = RunningBackup.of(source, folder());
            backup.once();
            Path first = files(".base.rdb").get(0);
            source.primary().command("SET", "a", "1");
            Duration second = Duration.ofSeconds(1);
            letPass(second);
            backup.every(second).once();
            assertThat(files(".base.rdb")).hasSize(2);

            Path uploads = temp.resolve("uploads");
            source.primary().command("SET", "a", "2");
            letPass(second);
            backup.keep(second)
                    .every(second)
                    .after(MadeBackup.uploadTo(uploads))
                    .once();
            assertThat(first).doesNotExist();
            assertThat(uploads.resolve(folder().relativize(first))).isNotEmptyFile();
        }
    }

    @Test
    void aSourceThatCannotContinueForksOnceForASnapshotThatIsAlsoDue() throws Exception {
        try (LocalDeployment source = LocalRedis.standalone()
                .config("repl-diskless-sync-delay", "1")
                .config("repl-backlog-size", "16384")
                .start()) {
            Duration every = Duration.ofSeconds(5);
            Backup backup = RunningBackup.of(source, folder());
            backup.once();
            source.primary().command("SET", "large", "x".repeat(200_000));
            source.primary().command("SET", "large", "y".repeat(200_000));
            letPass(every);
            backup.every(every).once();

            assertThat(files(".base.rdb")).hasSize(2);
        }
    }

    private static void letPass(Duration time) {
        Instant until = Instant.now().plus(time);
        Awaitility.await().atMost(RunningBackup.BOUND).until(() -> Instant.now().isAfter(until));
    }

    @Test
    void aBackupAndACopyLeaveAReplicaThatWasDetached() throws Exception {
        try (LocalDeployment source = quick(LocalRedis.standalone().replicas(1)).start();
                LocalDeployment target = LocalRedis.standalone().start();
                RunningBackup running = new RunningBackup(RunningBackup.of(source, folder()), folder())) {
            LocalServer primary = source.primary();
            primary.command("SET", "key", "before");
            try (Sync sync = Copies.inStep(Copies.slow(source, target, temp.resolve("spool")), RunningBackup.BOUND)) {
                running.awaitMoment();
                LocalServer replica = source.replicas().get(0);
                String fullCopies = Copies.fullCopies(List.of(primary));
                replica.command("CONFIG", "SET", "repl-ping-replica-period", "1");
                replica.command("REPLICAOF", "NO", "ONE");
                replica.command("FLUSHALL");
                primary.command("SET", "key", "after");

                running.awaitMoment();
                Awaitility.await(sync.progress().toString())
                        .atMost(RunningBackup.BOUND)
                        .until(() -> "after".equals(target.primary().command("GET", "key")));
                assertThat(Copies.fullCopies(List.of(primary)))
                        .as("neither has taken a byte from the detached node")
                        .isEqualTo(fullCopies);
            }
        }
    }

    @Test
    void oldRunsAreDeletedAndClosedFilesHandedOn() throws Exception {
        Path copy = Files.createDirectory(temp.resolve("copy"));
        List<String> upload = List.of("sh", "-c", "[ -e \"$0/../up\" ] && " + MadeBackup.UPLOAD, copy.toString());
        try (LocalDeployment source = quick(LocalRedis.standalone()).start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            Backup backup = RunningBackup.of(source, folder())
                    .every(Duration.ofSeconds(2))
                    .keep(Duration.ofSeconds(1))
                    .pack(true)
                    .after(upload);
            try (RunningBackup running = new RunningBackup(backup, folder())) {
                running.awaitMoment();
                Path first = firstRun();
                Awaitility.await()
                        .atMost(RunningBackup.BOUND)
                        .until(() -> running.warnings.toString().contains("exited with code 1"));
                Files.createFile(temp.resolve("up"));
                Awaitility.await().atMost(RunningBackup.BOUND).until(() -> {
                    source.primary().command("INCR", "count");
                    return !Files.exists(first);
                });
                running.awaitMoment();
            }

            assertThat(files(".rdb")).isEmpty();
            for (Path each : List.of(folder(), copy)) {
                assertThat(FileCheck.of(each, LoadListener.NONE).damage()).isEmpty();
                replace(Restore.latest(each).to(uri(target)));
                assertThat(target.primary().command("GET", "count"))
                        .isEqualTo(source.primary().command("GET", "count"));
            }
        }
    }
}
