package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.AtomicMigration;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Deployment;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Backups of a cluster whose slots migrate atomically. */
@Tag("long")
@Timeout(300)
class AtomicMigrationBackupIT {

    @TempDir
    Path temp;

    private final Map<Instant, Map<String, String>> expected = new LinkedHashMap<>();

    /** Changes moving and staying keys, and notes what the next moment must hold. */
    private Instant changeAndRecord(MigratingCluster source, LocalServer owner, RunningBackup backup) {
        owner.command("DEL", source.restingKeys.get(expected.size()));
        owner.command("RPUSH", source.restingKeys.get(100 + expected.size()), "more");
        source.to.command("INCR", MigratingCluster.STAYING_KEY);
        Instant moment = backup.awaitMoment();
        expected.put(moment, Contents.of(source.redis, 1, 0));
        return moment;
    }

    private void assertRestores(Path folder) throws InterruptedException {
        try (LocalDeployment target = LocalRedis.standalone().start()) {
            for (Map.Entry<Instant, Map<String, String>> each : expected.entrySet()) {
                target.primary().command("FLUSHALL");
                Restore.at(folder, each.getKey())
                        .to(Deployment.parse(Copies.slow(target.uri())))
                        .run();
                assertThat(Contents.of(target, 1, 0)).as("at %s", each.getKey()).isEqualTo(each.getValue());
            }
        }
    }

    private void assertExportsEachKeyOnce(Path folder, Instant moment) throws IOException, InterruptedException {
        List<Map.Entry<String, String>> exported = new ArrayList<>();
        for (Restore.ServerFolder shard :
                Restore.at(folder, moment).into(temp.resolve("export-" + moment.toEpochMilli()), LoadListener.NONE)) {
            try (LocalDeployment server = LocalRedis.standalone()
                    .config("enable-debug-command", "local")
                    .config("appendonly", "yes")
                    .start()) {
                BackupIT.startedFrom(server, shard.path());
                exported.addAll(Contents.of(server, 1, 0).entrySet());
            }
        }
        assertThat(exported).hasSameElementsAs(expected.get(moment).entrySet());
        assertThat(exported)
                .filteredOn(entry -> entry.getKey().startsWith("0 "))
                .doesNotHaveDuplicates();
    }

    @Test
    void everyMomentOfCancelledAndCompletedMovesRestores() throws Exception {
        Path folder = temp.resolve("backup");
        Instant within = Instant.EPOCH;
        Instant last;
        try (MigratingCluster source = new MigratingCluster(0, 400);
                RunningBackup backup = new RunningBackup(RunningBackup.of(source.redis, folder), folder)) {
            backup.awaitMoment();
            String snapshots = Copies.fullCopies(source.redis.primaries());
            source.forth().startHeld().cancel();
            changeAndRecord(source, source.from, backup);
            AtomicMigration migration = source.forth().startHeld();
            for (int i = 0; i < 10; i++) {
                within = changeAndRecord(source, source.from, backup);
            }
            migration.complete();
            changeAndRecord(source, source.to, backup);
            source.back().start().complete();
            last = changeAndRecord(source, source.from, backup);

            assertThat(Copies.fullCopies(source.redis.primaries())).isEqualTo(snapshots);
            assertThat(BackupState.of(folder).gaps()).isEmpty();
        }
        assertRestores(folder);
        assertExportsEachKeyOnce(folder, within);
        assertExportsEachKeyOnce(folder, last);
    }

    @Test
    void aBackupMayBeginWithinAMove() throws Exception {
        Path folder = temp.resolve("backup");
        Instant within;
        Instant after;
        try (MigratingCluster source = new MigratingCluster(0, 400)) {
            AtomicMigration migration = source.forth().startHeld();
            try (RunningBackup backup = new RunningBackup(RunningBackup.of(source.redis, folder), folder)) {
                within = changeAndRecord(source, source.from, backup);
                migration.complete();
                after = changeAndRecord(source, source.to, backup);
            }
        }
        assertRestores(folder);
        assertExportsEachKeyOnce(folder, within);
        assertExportsEachKeyOnce(folder, after);
    }
}
