package dev.lockstep.sync.internal.backup.archive;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.sync.Backup;
import dev.lockstep.sync.FileCheck;
import dev.lockstep.sync.LoadListener;
import dev.lockstep.sync.LossCandidate;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** What made folders keep. */
class RetentionTest {
    @TempDir
    Path folder;

    private static Instant day(int number) {
        return MadeBackup.START.plus(Duration.ofDays(number));
    }

    private List<String> restorable() throws Exception {
        List<String> values = new ArrayList<>();
        for (BackupFolder.Period period : BackupFolder.open(folder).periods()) {
            values.add(
                    MadeBackup.data(MadeBackup.choice(folder).at(period.last().time(), 0))
                            .replaceAll(".*:|;", ""));
        }
        assertThat(FileCheck.of(folder, LoadListener.NONE).damage()).isEmpty();
        return values;
    }

    @Test
    void twoRunsStayHoweverOldTheyAre() throws Exception {
        for (int week = 0; week < 4; week++) {
            MadeBackup.night(folder, day(10 * week), null, "week" + week);
        }

        assertThat(restorable()).containsExactly("week2", "week3");
        assertThat(MadeBackup.files(folder, ".*rdb")).hasSize(2);
    }

    @Test
    void theFolderRemembersUntilItIsToldOtherwise() throws Exception {
        MadeBackup.night(folder, day(0), Duration.ofDays(90), "a");
        MadeBackup.night(folder, day(30), Duration.ofDays(90), "b");
        MadeBackup.night(folder, day(50), null, "c");
        MadeBackup.night(folder, day(60), null, "d");
        assertThat(restorable()).containsExactly("a", "b", "c", "d");

        MadeBackup.night(folder, day(61), Duration.ofDays(20), "e");
        assertThat(restorable()).containsExactly("c", "d", "e");
    }

    @Test
    void aFolderThatDoesNotKnowKeepsAsLongAsItHas() throws Exception {
        MadeBackup.night(folder, day(0), Duration.ofDays(90), "a");
        MadeBackup.night(folder, day(30), null, "b");
        MadeBackup.night(folder, day(60), null, "c");
        Files.writeString(folder.resolve(BackupHeader.FILE_NAME), "lockstep-backup 1\ndeployment redis://made\n");

        MadeBackup.night(folder, day(60).plusSeconds(3_600), null, "d");
        assertThat(restorable()).containsExactly("a", "b", "c", "d");
    }

    @Test
    void theLargestLossStaysUntilItIsReleased() throws Exception {
        Map<String, Integer> keys = Map.of("small", 500, "large", 5_000, "later", 900);
        int day = 0;
        for (String name : List.of("small", "large", "later")) {
            try (MadeBackup made = new MadeBackup(folder, day(day++))) {
                made.shard(0).replicationId = name;
                made.shard(0).snapshot(name).keys = keys.get(name);
                MomentLog.addNamed(
                        folder, name, made.moment(), new RecordedIncident(made.now, "Lost", true, LossCandidate.LAST));
                made.stop();
            }
        }
        MadeBackup.night(folder, day(100), null, "a");
        MadeBackup.night(folder, day(101), null, "b");
        assertThat(BackupFolder.open(folder).namedMoments())
                .singleElement()
                .matches(BackupFolder.NamedMoment::isPinned);
        assertThat(MadeBackup.data(MadeBackup.choice(folder).named("large", 0))).endsWith("large;");
        assertThatThrownBy(MadeBackup.choice(folder)::latest).hasMessageContainingAll("5,000 keys", "--until large");

        assertThatThrownBy(() -> Backup.release(folder, "small"))
                .hasMessageContaining("The pinned restore point is large");
        Backup.release(folder, "large");
        MadeBackup.night(folder, day(102), null, "c");
        assertThat(restorable()).containsExactly("a", "b", "c");
        assertThat(MadeBackup.files(folder, ".*rdb|exact.*")).hasSize(3);
    }

    @Test
    @DisabledOnOs(value = OS.WINDOWS, disabledReason = "Requires Linux or macOS: user IDs")
    void whatRootMakesBelongsToTheOwnerOfTheFolder() throws Exception {
        Assumptions.assumeTrue(
                Files.getAttribute(folder, "unix:uid").equals(0), "only root can make files for another user");
        Files.setAttribute(folder, "unix:uid", 61_234);
        try (MadeBackup made = new MadeBackup(folder, day(0))) {
            made.shard(0).snapshot("a").write("SET", "key", "1");
            MomentLog.addNamed(folder, "marked", made.moment(), null);
            made.stop(true, List.of("true"));
        }

        try (Stream<Path> all = Files.walk(folder)) {
            assertThat(all)
                    .hasSizeGreaterThan(10)
                    .allSatisfy(file -> assertThat(Files.getAttribute(file, "unix:uid"))
                            .as("%s", file)
                            .isEqualTo(61_234));
        }
    }
}
