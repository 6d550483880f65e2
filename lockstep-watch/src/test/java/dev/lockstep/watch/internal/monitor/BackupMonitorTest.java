package dev.lockstep.watch.internal.monitor;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.doctor.BackupReport;
import dev.lockstep.watch.Watching;
import dev.lockstep.watch.internal.model.Verdict;
import dev.lockstep.watch.internal.model.WatchState;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What watch makes of the reports on a backup. */
class BackupMonitorTest {
    private static final Path FOLDER = Path.of("/backup");
    private static final long START = 1_800_000_000_000L;

    private static BackupReport aged(long seconds) {
        Instant latest = Instant.now().minusSeconds(seconds);
        return BackupReport.of(
                FOLDER.toString(),
                new BackupReport.Content("redis://shop", latest, latest, 1234, 0, List.of()),
                null,
                Duration.ofHours(1),
                Instant.now());
    }

    private static WatchState.BackupView view(BackupMonitor backup) {
        return backup.view(new Verdict(backup.issues(), List.of()));
    }

    @Test
    void aFolderThatDoesNotAnswerIsAskedOnceAndReported() {
        List<Runnable> asked = new ArrayList<>();
        BackupMonitor backup = new BackupMonitor("shop", new BackupMonitor.Backup(FOLDER, () -> aged(0)), List.of());

        backup.poll(asked::add, START);
        backup.poll(asked::add, START + BackupMonitor.READ_TIMEOUT_MILLIS - 1);
        assertThat(view(backup).examined()).isFalse();
        backup.poll(asked::add, START + BackupMonitor.READ_TIMEOUT_MILLIS);
        assertThat(Watching.codes(view(backup).findings())).containsExactly("backup-unreadable");

        assertThat(asked).hasSize(1);
        asked.get(0).run();
        backup.poll(asked::add, START + BackupMonitor.READ_TIMEOUT_MILLIS + 1);
        assertThat(view(backup).health()).isEqualTo("ok");
    }

    @Test
    void anOldBackupRaisesAnAlarmAndHasMeters(@TempDir Path temp) {
        Path alarms = temp.resolve("alarms");
        try (Watching watching = new Watching(
                temp.resolve("history"),
                settings -> settings.backup("shop", FOLDER, () -> aged(7_200))
                        .alarmCommand("echo \"$LOCKSTEP_ALARM_SUMMARY\" >> '" + alarms + "'"))) {
            watching.until(state -> state.health().equals("warn"));

            assertThat(watching.get("metrics"))
                    .contains(
                            "lockstep_backup_age_seconds{name=\"shop\"} 72",
                            "lockstep_backup_size_bytes{name=\"shop\"} 1234");
            Awaitility.await()
                    .atMost(Watching.PATIENCE)
                    .untilAsserted(
                            () -> assertThat(alarms).content().contains("[warn] shop: backup-old", "is 2 h old"));
        }
    }
}
