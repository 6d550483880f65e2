package dev.lockstep.sync.internal.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.internal.archive.ClosedFiles;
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

class TidyingTest {

    @Test
    void aClockThatHasJumpedAheadDeletesNothing(@TempDir Path folder) throws Exception {
        for (int day = 0; day < 4; day++) {
            MadeBackup.night(folder, MadeBackup.START.plus(Duration.ofDays(day)), null, "day" + day);
        }
        List<String> warnings = new ArrayList<>();
        try (MadeBackup made = new MadeBackup(folder, MadeBackup.START.plus(Duration.ofDays(34)))) {
            Clock clock = Clock.fixed(made.now, ZoneOffset.UTC);
            Tidying tidying = new Tidying(
                    new Recorder.Context(
                            made.archive, Duration.ofDays(1), clock, null, null, event -> {}, warnings::add),
                    made.log,
                    true);
            ClosedFiles closed =
                    new ClosedFiles(made.folder, false, List.of(), Duration.ofHours(1), clock, tidying::delayed);
            tidying.spare(Set.of(), false);

            tidying.tidy(closed);
            tidying.clockIsAhead(Duration.ofDays(30));
            tidying.tidy(closed);
            assertThat(MadeBackup.files(folder, ".*rdb")).hasSize(4);
            assertThat(warnings).singleElement().asString().contains("43200 minutes ahead");

            tidying.clockIsAhead(Duration.ZERO);
            tidying.tidy(closed);
            assertThat(MadeBackup.files(folder, ".*rdb")).hasSize(2);
        }
    }
}
