package dev.lockstep.sync.internal.backup.archive;

import static dev.lockstep.sync.internal.backup.archive.MadeBackup.START;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.jimfs.Configuration;
import com.google.common.jimfs.Jimfs;
import dev.lockstep.sync.internal.transfer.spool.Disk;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystem;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

class WindowsFileSystemTest {
    private final FileSystem windows = Jimfs.newFileSystem(Configuration.windows());
    private final Path folder = windows.getPath("C:\\backup");

    @AfterEach
    void close() throws IOException {
        windows.close();
    }

    @Test
    void expiredRunsAreDeletedThoughNoDirectoryCanBeOpened() throws Exception {
        MadeBackup.night(folder, START, Duration.ofDays(1), "a");
        assertThatThrownBy(() -> FileChannel.open(folder)).isInstanceOf(IOException.class);
        MadeBackup.night(folder, START.plus(Duration.ofDays(10)), null, "b");
        MadeBackup.night(folder, START.plus(Duration.ofDays(20)), null, "c");

        assertThat(MadeBackup.data(MadeBackup.choice(folder).latest())).endsWith(":c;");
        assertThat(MadeBackup.files(folder, ".*rdb")).hasSizeLessThan(3);
    }

    @Test
    void aBackupFromWindowsIsCompleteOnAnotherSystem(@TempDir Path copy) throws Exception {
        MadeBackup.night(folder, START, null, "a");
        for (Path file : MadeBackup.files(folder, "[^.].*")) {
            Path there = copy.resolve(PrivateFiles.relativeName(folder, file));
            Files.createDirectories(there.getParent());
            Files.write(there, Files.readAllBytes(file));
        }

        BackupFolder backup = BackupFolder.open(copy);
        assertThat(backup.header().requiredFiles().keySet()).isNotEmpty().noneMatch(name -> name.contains("\\"));
        assertThat(backup.metadata().damage).isEmpty();
        assertThat(MadeBackup.data(MadeBackup.choice(copy).latest())).endsWith(":a;");
    }

    @Test
    void aMissingIndexIsReportedAsDamage() throws Exception {
        MadeBackup.night(folder, START, null, "a");
        for (Path index : MadeBackup.files(folder, ".*/" + RunIndex.PREFIX + "[^/]*")) {
            Files.delete(index);
        }

        assertThat(BackupFolder.open(folder).metadata().damage).isNotEmpty();
    }

    @Test
    void aFileIsStillSynced() {
        assertThatThrownBy(() -> Disk.forceFile(windows.getPath("C:\\missing")))
                .isInstanceOf(NoSuchFileException.class);
    }

    @Test
    @DisabledOnOs(value = OS.WINDOWS, disabledReason = "Requires Linux or macOS: syncs a directory")
    void otherSystemsReportAFailedSyncOfADirectory(@TempDir Path temp) {
        assertThatThrownBy(() -> Disk.forceDirectory(temp.resolve("missing"))).isInstanceOf(NoSuchFileException.class);
    }
}
