package dev.lockstep.sync.internal.backup.archive;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.Backup;
import dev.lockstep.sync.BackupListing;
import dev.lockstep.sync.LossCandidate;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Moments that 9335e109 has named: at the peak of the key count, and twice with one name. */
class EarlierLossNamesTest {
    private static final String NAME = "before-loss-20260105T100003Z";

    @TempDir
    Path folder;

    @BeforeEach
    void store() throws Exception {
        try (MadeBackup made = new MadeBackup(folder, MadeBackup.START)) {
            made.shard(0).snapshot("peak").keys = 1_000;
            RecordedMoment peak = made.moment();
            made.shard(0).write("SET", "key", "later").keys = 980;
            made.moment();
            made.shard(0).write("DEL", "half").keys = 400;
            RecordedMoment half = made.moment();
            name(peak, made.now);
            name(half, made.now.plusMillis(900));
            made.stop();
        }
    }

    private void name(RecordedMoment moment, Instant seen) throws Exception {
        Path file =
                MomentLog.addNamed(folder, NAME, moment, new RecordedIncident(seen, "Lost", true, LossCandidate.LAST));
        Files.writeString(file, Files.readString(file).replaceFirst("candidate .*\n", ""));
    }

    @Test
    void aRestoreSaysWhichLaterMomentMayBeBetter() {
        assertThat(MadeBackup.choice(folder).named(NAME, 0).warnings().toString())
                .contains(
                        "may not be the last restore point before the data loss",
                        "980 keys; select it with --until 2026-01-05T10:00:02Z",
                        NAME + "#2");
    }

    @Test
    void eachListedNameRestoresItsOwnMoment() throws Exception {
        assertThat(BackupListing.of(folder).incidents())
                .allMatch(one -> one.candidate() == LossCandidate.PEAK)
                .extracting(BackupListing.Incident::moment)
                .containsExactly(NAME, NAME + "#2");
        assertThat(MadeBackup.data(MadeBackup.choice(folder).named(NAME, 0))).endsWith("peak;");
        assertThat(MadeBackup.data(MadeBackup.choice(folder).named(NAME + "#2", 0)))
                .endsWith("half;");
    }

    @Test
    void releasingTheFirstPinsTheSecond() {
        Backup.release(folder, NAME);
        assertThat(BackupListing.of(folder).incidents())
                .extracting(BackupListing.Incident::pinned)
                .containsExactly(false, true);
    }

    @Test
    void releasingTheSecondLeavesTheFirstPinned() {
        Backup.release(folder, NAME + "#2");
        assertThat(BackupListing.of(folder).incidents())
                .extracting(BackupListing.Incident::pinned)
                .containsExactly(true, false);
        Backup.release(folder, NAME);
        assertThat(BackupListing.of(folder).incidents()).noneMatch(BackupListing.Incident::pinned);
    }
}
