package dev.lockstep.sync.internal.backup.archive;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.sync.FileCheck;
import dev.lockstep.sync.LoadListener;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What a copy has that gets the closed files of made folders, and never deletes one. */
@DisabledOnOs(value = OS.WINDOWS, disabledReason = "Requires Linux or macOS: uploads with sh")
class UploadedCopyTest {
    private static final Instant START = MadeBackup.START;

    @TempDir
    Path temp;

    private Path copy() {
        return temp.resolve("copy");
    }

    private String at(Instant time) throws Exception {
        assertThat(FileCheck.of(copy(), LoadListener.NONE).damage()).isEmpty();
        return MadeBackup.data(MadeBackup.choice(copy()).at(time, 0));
    }

    @Test
    void aSuccessorWithAnEmptyFolderOverwritesNothing() throws Exception {
        for (int machine = 0; machine < 2; machine++) {
            try (MadeBackup made =
                    new MadeBackup(temp.resolve("machine" + machine), START.plusSeconds(100 * machine))) {
                made.shard(0).replicationId = "server" + machine;
                made.shard(0).snapshot("machine" + machine).write("SET", "key", "1").keys = 5_000 * (1 - machine);
                MomentLog.addNamed(made.folder, "deploy", made.moment(), null);
                made.stop(false, MadeBackup.uploadTo(copy()));
            }
        }

        assertThat(at(START.plusSeconds(1))).endsWith("machine0 1;");
        assertThatThrownBy(MadeBackup.choice(copy())::latest).hasMessageContainingAll("had 5,000 keys", "has 0");
        assertThatThrownBy(() -> MadeBackup.choice(copy()).named("deploy", 0))
                .hasMessageContaining("'deploy#1' with 5,000 keys");
    }

    @Test
    void aSuccessorWithAnOlderStateOfTheFolderOverwritesNothing() throws Exception {
        Instant last;
        try (MadeBackup made = new MadeBackup(temp.resolve("first"), START)) {
            made.shard(0).snapshot("a").write("SET", "key", "1");
            made.moment();
            MadeBackup.copy(made.folder, temp.resolve("older"));
            made.shard(0).write("SET", "key", "2");
            last = made.moment().time();
            made.stop(false, MadeBackup.uploadTo(copy()));
        }
        try (MadeBackup made = new MadeBackup(temp.resolve("older"), START.plusSeconds(100))) {
            made.shard(0).resume();
            made.stop(false, MadeBackup.uploadTo(copy()));
        }

        assertThat(at(last)).endsWith("a 1 2;");
    }

    @Test
    void theFolderKnowsHowFarItReaches() throws Exception {
        try (MadeBackup made = new MadeBackup(temp.resolve("backup"), START)) {
            made.shard(0).snapshot("a").write("SET", "key", "1");
            Instant closed = made.moment().time();
            made.closeFiles();
            made.shard(0).write("SET", "key", "2");
            made.moment();

            assertThatThrownBy(() -> made.tidy(false, List.of("false"))).hasMessageContaining("exited with code 1");
            assertThat(UploadStatus.read(made.folder).orElseThrow())
                    .matches(note -> note.restorableUntil() == null && note.failingSince() != null);

            made.tidy(false, List.of("true"));
            made.tidy(false, MadeBackup.uploadTo(copy())); // another program gets all files again
            assertThat(UploadStatus.read(made.folder).orElseThrow())
                    .matches(note -> closed.equals(note.restorableUntil()) && note.failingSince() == null);
            assertThat(BackupFolder.open(copy()).latestTime()).contains(closed);
            assertThat(at(closed)).endsWith("a 1;");
        }
    }

    @Test
    @EnabledOnOs(value = OS.LINUX, disabledReason = "Requires Linux: the timeout command")
    void aProgramThatOutlastsTheLagIsWarnedOf() throws Exception {
        Path folder = temp.resolve("backup");
        Path warned = temp.resolve("warned");
        MadeBackup.night(folder, START, null, "a");
        List<String> waitsForTheWarning =
                List.of("timeout", "60", "sh", "-c", "until [ -e \"$0\" ]; do sleep 0.01; done", warned.toString());
        ClosedFileUploader.SlowUploadListener warnings =
                text -> Files.writeString(warned, text, StandardOpenOption.CREATE, StandardOpenOption.APPEND);

        new ClosedFileUploader(folder, false, waitsForTheWarning, Duration.ofMillis(50), Clock.systemUTC(), warnings)
                .compressAndUpload(BackupFolder.open(folder), new FileId(0, ""));

        assertThat(warned).content().contains("base.rdb' has been running for");
    }

    @ParameterizedTest
    @ValueSource(strings = {"backup-format-1", "stored/df8f11e3/backup"})
    void aFolderOfFormat1IsContinuedAndUploaded(String stored) throws Exception {
        Path folder = MadeBackup.copy(Path.of("src/test/resources", stored), temp.resolve("backup"));
        RestorePoint before = MadeBackup.choice(folder).latest();
        String data = MadeBackup.data(before);
        MadeBackup.copy(folder, copy());
        Instant later;
        try (MadeBackup made = new MadeBackup(folder, before.time().plusSeconds(100))) {
            made.shard(0).resume().write("SET", "key", "continued");
            later = made.moment().time();
            made.stop(false, MadeBackup.uploadTo(copy()));
        }

        assertThat(at(before.time())).isEqualTo(data);
        assertThat(at(later)).isEqualTo(data.replaceFirst(";$", " continued;"));
        assertThat(MadeBackup.files(folder, ".*rdb(.gz)?")).hasSize(1);
    }
}
