package dev.lockstep.sync.internal.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.internal.archive.ClosedFileUploader;
import dev.lockstep.sync.internal.archive.MadeBackup;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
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
                    true);
            ClosedFileUploader closed = new ClosedFileUploader(
                    made.folder, false, List.of(), Duration.ofHours(1), clock, tidying::onSlowUpload);
            tidying.protectRuns(Set.of(), false);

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
}
