package dev.lockstep.sync.internal.backup.recorder;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.sync.internal.backup.archive.ClosedFileUploader;
import dev.lockstep.sync.internal.backup.archive.MadeBackup;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

class FolderMaintenanceTest {

    @Test
    void aClockThatHasJumpedAheadDeletesNothing(@TempDir Path folder) throws Exception {
        for (int day = 0; day < 4; day++) {
            MadeBackup.night(folder, MadeBackup.START.plus(Duration.ofDays(day)), null, "day" + day);
        }
        List<String> warnings = new ArrayList<>();
        try (MadeBackup made = new MadeBackup(folder, MadeBackup.START.plus(Duration.ofDays(34)))) {
            Clock clock = Clock.fixed(made.now, ZoneOffset.UTC);
            FolderMaintenance tidying = new FolderMaintenance(
                    new ShardRecorder.Context(
                            made.archive, Duration.ofDays(1), clock, null, null, event -> {}, warnings::add),
                    made.log,
                    true,
                    FolderMaintenance::hasRoom);
            ClosedFileUploader closed = new ClosedFileUploader(
                    made.folder, false, List.of(), Duration.ofHours(1), clock, tidying::onSlowUpload);
            tidying.protect(new FolderMaintenance.Protection.ActiveRuns(Set.of()));

            tidying.runOnce(closed);
            tidying.setClockSkew(Duration.ofDays(30));
            tidying.runOnce(closed);
            assertThat(MadeBackup.files(folder, ".*rdb")).hasSize(4);
            assertThat(warnings).singleElement().asString().contains("43200 minutes ahead");

            tidying.setClockSkew(Duration.ZERO);
            tidying.runOnce(closed);
            assertThat(MadeBackup.files(folder, ".*rdb")).hasSize(2);
        }
    }

    @Test
    @DisabledOnOs(value = OS.WINDOWS, disabledReason = "Requires Linux or macOS: test")
    void expiredRunsStayUntilTheyAreUploadedOrTheDiskIsFull(@TempDir Path temp) throws Exception {
        Path folder = temp.resolve("backup");
        for (int day = 0; day < 5; day++) {
            MadeBackup.night(folder, MadeBackup.START.plus(Duration.ofDays(day)), null, "day" + day);
        }
        AtomicInteger capacity = new AtomicInteger(5);
        List<String> warnings = new ArrayList<>();
        try (MadeBackup made = new MadeBackup(folder, MadeBackup.START.plus(Duration.ofDays(34)))) {
            Clock clock = Clock.fixed(made.now, ZoneOffset.UTC);
            FolderMaintenance tidying = new FolderMaintenance(
                    new ShardRecorder.Context(
                            made.archive, Duration.ofDays(1), clock, null, null, event -> {}, warnings::add),
                    made.log,
                    true,
                    backup -> MadeBackup.files(folder, ".*rdb").size() <= capacity.get());
            Path online = temp.resolve("online");
            List<String> upload = List.of("test", "-e", online.toString(), "-a");
            ClosedFileUploader uploader = new ClosedFileUploader(
                    made.folder, false, upload, Duration.ofHours(1), clock, tidying::onSlowUpload);
            tidying.protect(new FolderMaintenance.Protection.ActiveRuns(Set.of()));
            tidying.setClockSkew(Duration.ZERO);

            assertThatThrownBy(() -> tidying.runOnce(uploader)).isInstanceOf(IOException.class);
            tidying.onSlowUpload("slow");
            assertThat(MadeBackup.files(folder, ".*rdb")).hasSize(5);

            capacity.set(4);
            tidying.onSlowUpload("slow");
            assertThat(MadeBackup.files(folder, ".*rdb")).hasSize(4);
            assertThat(warnings)
                    .filteredOn(text -> text.contains("before it was uploaded"))
                    .hasSize(1);

            Files.createFile(online);
            tidying.runOnce(uploader);
            assertThat(MadeBackup.files(folder, ".*rdb")).hasSize(2);
        }
    }
}
