package dev.lockstep.sync.internal.backup.archive;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.sync.BackupState;
import dev.lockstep.sync.FileCheck;
import dev.lockstep.sync.FolderCheck;
import dev.lockstep.sync.LoadListener;
import dev.lockstep.sync.Restore;
import dev.lockstep.sync.internal.transfer.spool.Spool;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Which data a restore takes from made folders, and what it says. */
class MomentSelectorTest {
    private static final Instant START = MadeBackup.START;

    @TempDir
    Path temp;

    private Path folder() {
        return temp.resolve("backup");
    }

    private static RestorePoint salvaged(Path folder) {
        return new MomentSelector(BackupFolder.open(folder), true).select(MomentSelector::latest);
    }

    @Test
    void anOlderRunIsNotTakenForANewerOneThatIsLost() throws Exception {
        Instant monday = MadeBackup.night(folder(), START, null, "monday");
        MadeBackup.night(folder(), START.plus(Duration.ofDays(1)), null, "tuesday");
        Spool.remove(BackupFolder.open(folder()).latestRuns().get(0));

        assertThatThrownBy(MadeBackup.choice(folder())::latest)
                .hasMessageContainingAll("is missing", "usable restore point is " + monday, "--salvage");
        assertThat(FolderCheck.of(folder(), LoadListener.NONE).restores()).isEmpty();
        assertThat(MadeBackup.data(MadeBackup.choice(folder()).at(monday, 0))).isEqualTo("0-16383:monday;");
        assertThat(salvaged(folder()).salvageLosses())
                .anyMatch(text -> text.contains("Writes to shard-0 after " + monday));
    }

    @Test
    void damageInAnOlderRunIsToldAndKeepsNobodyFromTheLatestMoment() throws Exception {
        MadeBackup.night(folder(), START, null, "monday");
        Instant tuesday = MadeBackup.night(folder(), START.plus(Duration.ofDays(1)), null, "tuesday");
        Files.delete(MadeBackup.files(folder(), ".*rdb").get(0));

        assertThat(MadeBackup.choice(folder()).latest().warnings())
                .singleElement()
                .asString()
                .contains("base.rdb is missing");
        FolderCheck check = FolderCheck.of(folder(), LoadListener.NONE);
        assertThat(check.restores()).contains(tuesday);
        assertThat(check.files().damage()).singleElement().asString().contains("base.rdb is missing");
        assertThat(check.files().warnings()).as("the damage is not repeated").isEmpty();
    }

    /** The first moment is 90 ms before second 1. */
    @ParameterizedTest
    @CsvSource({"1090, '', 0", "1091, recording was delayed, 0", "1900, recording was delayed, 0", "1901, in a gap, 1"})
    void aLateMomentCostsItsSecondAndAVeryLateOneMakesAGap(long millisLater, String refusal, int gaps)
            throws Exception {
        try (MadeBackup made = new MadeBackup(folder(), START.minusMillis(90))) {
            made.shard(0).snapshot("a");
            made.moment();
            made.now = made.now.plusMillis(millisLater - 1_000);
            made.moment();
            made.stop();
        }
        Instant second = START.plusSeconds(2);

        assertThat(BackupState.of(folder()).gaps()).hasSize(gaps);
        if (refusal.isEmpty()) {
            assertThat(Restore.at(folder(), second).time()).isEqualTo(second);
        } else {
            assertThatThrownBy(() -> Restore.at(folder(), second)).hasMessageContaining(refusal);
        }
    }

    @Test
    void aChangedSnapshotShortensWhatVerifyNamesAndASalvageTakesTheRunBefore() throws Exception {
        Instant monday = MadeBackup.night(folder(), START, null, "monday");
        Instant tuesday = MadeBackup.night(folder(), START.plus(Duration.ofDays(1)), null, "tuesday");
        Path snapshot = MadeBackup.files(folder(), ".*rdb").get(1);
        Files.writeString(
                snapshot,
                Files.readString(snapshot, StandardCharsets.ISO_8859_1).replace("tues", "thur"),
                StandardCharsets.ISO_8859_1);

        assertThat(FileCheck.of(folder(), LoadListener.NONE).backup().flatMap(BackupState::latest))
                .contains(monday);
        assertThatThrownBy(() -> Restore.at(folder(), tuesday).into(temp.resolve("into"), LoadListener.NONE))
                .hasMessageContaining("latest undamaged one is " + monday);
        assertThat(MadeBackup.data(salvaged(folder()))).endsWith("monday;");
    }

    @Test
    void anIncrementThatIsCutShortCountsUpToItsLastMark() throws Exception {
        Instant before;
        try (MadeBackup made = new MadeBackup(folder(), START)) {
            made.shard(0).snapshot("a").write("SET", "key", "1");
            before = made.moment().time();
            made.shard(0).write("SET", "key", "2");
            made.moment();
            made.stop();
        }
        Path increment = MadeBackup.files(folder(), ".*incr.aof").get(0);
        Files.write(increment, Arrays.copyOf(Files.readAllBytes(increment), (int) Files.size(increment) - 10));

        assertThatThrownBy(MadeBackup.choice(folder())::latest)
                .hasMessageContaining("usable restore point is " + before);
        assertThat(MadeBackup.data(MadeBackup.choice(folder()).at(before, 0))).endsWith("a 1;");
        assertThat(MadeBackup.data(salvaged(folder()))).endsWith("a 1;");
    }

    @Test
    void aTimeThatCameTwiceIsRefusedAndBothAreOffered() throws Exception {
        Instant twice = START.plusSeconds(2);
        try (MadeBackup made = new MadeBackup(folder(), START)) {
            made.shard(0).snapshot("a");
            for (String value : List.of("first", "second")) {
                made.now = START;
                made.shard(0).write("SET", "key", value);
                made.moment();
                made.moment();
            }
            made.stop();
        }
        MomentSelector choice = MadeBackup.choice(folder());

        assertThatThrownBy(() -> choice.at(twice, 0)).hasMessageContainingAll(twice + "#1", twice + "#2");
        assertThat(MadeBackup.data(choice.at(twice, 1))).endsWith("a first;");
        assertThat(MadeBackup.data(choice.at(twice, 2))).endsWith("first second;");
    }

    @Test
    void aMomentFromTheFutureIsNeitherTheLatestNorOneOfThisProcess() throws Exception {
        MadeBackup.night(folder(), START.plus(Duration.ofDays(2)), null, "ahead");
        try (MadeBackup made = new MadeBackup(folder(), START)) {
            assertThat(BackupFolder.open(folder()).latestTimeOfSession(made.archive.sessionId()))
                    .isEmpty();
        }
        MadeBackup.night(folder(), START, null, "right");

        assertThat(MadeBackup.data(MadeBackup.choice(folder()).latest())).isEqualTo("0-16383:right;");
    }

    @Test
    void aClusterThatHasLostAShardIsDamagedAndTheOthersAreSalvaged() throws Exception {
        try (MadeBackup made = new MadeBackup(folder(), START, null, 2)) {
            made.shard(0).snapshot("a");
            made.shard(1).snapshot("b").write("SET", "key", "1");
            made.moment();
            made.shard(1).write("SET", "key", "2");
            made.stop();
        }
        Spool.remove(folder().resolve("shard-0"));

        assertThat(FileCheck.of(folder(), LoadListener.NONE).verdict()).isEqualTo(FileCheck.Verdict.DAMAGED);
        assertThat(MadeBackup.data(salvaged(folder()))).isEqualTo("8192-16383:b 1 2;");
        assertThat(salvaged(folder()).salvageLosses()).anyMatch(text -> text.contains("slots 0-8191"));
    }

    @Test
    void aSnapshotWithoutAnyMomentIsSalvaged() throws Exception {
        try (MadeBackup made = new MadeBackup(folder(), START)) {
            made.shard(0).snapshot("a").write("SET", "key", "1");
        }

        assertThatThrownBy(MadeBackup.choice(folder())::latest).hasMessageContaining("--salvage");
        assertThat(MadeBackup.data(salvaged(folder()))).isEqualTo(":a 1;");
        assertThat(salvaged(folder()).shards().get(0).files().slots().cardinality())
                .isEqualTo(16_384);
    }

    @ParameterizedTest
    @CsvSource({"false", "true"})
    void aSalvageTakesASnapshotThatArrivedAfterItsMoment(boolean hasOlderRun) throws Exception {
        if (hasOlderRun) {
            MadeBackup.night(folder(), START.minus(Duration.ofDays(1)), null, "sunday");
        }
        Instant moment;
        try (MadeBackup made = new MadeBackup(folder(), START)) {
            moment = made.moment().time();
            made.now = moment.plusMillis(20);
            made.shard(0).snapshot("monday").write("SET", "key", "late");
            made.stop();
        }
        MadeBackup.night(folder(), START.plus(Duration.ofDays(1)), null, "tuesday");

        RestorePoint point = new MomentSelector(BackupFolder.open(folder()), true).at(moment.plusMillis(1), 0);

        assertThat(MadeBackup.data(point)).isEqualTo("0-16383:monday;");
        assertThat(point.salvageLosses()).containsExactly("Writes to shard-0 after " + moment);
    }

    @Test
    void writesAfterTheLastMomentAreTold() throws Exception {
        try (MadeBackup made = new MadeBackup(folder(), START)) {
            made.shard(0).snapshot("a");
            made.moment();
            made.now = START.plusSeconds(600);
            made.shard(0).write("SET", "key", "late");
            made.stop();
        }

        assertThat(MadeBackup.choice(folder()).latest().warnings())
                .singleElement()
                .asString()
                .contains("ran until " + START.plusSeconds(600));
        assertThat(MadeBackup.data(salvaged(folder()))).endsWith("a late;");
        assertThat(MadeBackup.data(new MomentSelector(BackupFolder.open(folder()), true).at(START.plusSeconds(300), 0)))
                .endsWith(":a;");
    }

    @Test
    void aCopyOfARunningBackupReachesAsFarAsItsIncrement() throws Exception {
        try (MadeBackup made = new MadeBackup(folder(), START)) {
            made.shard(0).snapshot("a").write("SET", "key", "1");
            made.moment();
            Path increment = MadeBackup.files(folder(), ".*incr.aof").get(0);
            int copied = (int) Files.size(increment) + 20;
            made.now = START.plusSeconds(3);
            made.shard(0).write("SET", "key", "2");
            made.moment();
            for (boolean isClosedSince : List.of(false, true)) {
                if (isClosedSince) {
                    made.closeFiles();
                }
                Path copy = MadeBackup.copy(folder(), temp.resolve("copy-" + isClosedSince));
                Path early = copy.resolve(folder().relativize(increment));
                Files.write(early, Arrays.copyOf(Files.readAllBytes(increment), copied));
                Files.setLastModifiedTime(early, FileTime.from(START.plusSeconds(1)));

                assertThat(FileCheck.of(copy, LoadListener.NONE).verdict()).isEqualTo(FileCheck.Verdict.SOUND);
                assertThat(MadeBackup.data(MadeBackup.choice(copy).latest())).endsWith("a 1;");
            }
        }
    }

    @Test
    void aCopyMayHaveAnIncrementPackedThatItsIndexCallsOpen() throws Exception {
        try (MadeBackup made = new MadeBackup(folder(), START)) {
            made.shard(0).snapshot("a").write("SET", "key", "1");
            made.moment();
            Path index = MadeBackup.files(folder(), ".*index.*").get(0);
            byte[] early = Files.readAllBytes(index);
            made.stop(true, List.of());
            Files.write(index, early);
        }

        assertThat(MadeBackup.data(MadeBackup.choice(folder()).latest())).endsWith("a 1;");
    }

    @Test
    void aChangedValueInAnOpenIncrementIsFound() throws Exception {
        Instant before;
        try (MadeBackup made = new MadeBackup(folder(), START)) {
            made.shard(0).snapshot("a").write("SET", "key", "first");
            before = made.moment().time();
            made.shard(0).write("SET", "key", "second");
            made.moment();
        }
        Path increment = MadeBackup.files(folder(), ".*incr.aof").get(0);
        Files.writeString(increment, Files.readString(increment).replace("second", "secant"));

        assertThat(FileCheck.of(folder(), LoadListener.NONE).damage())
                .singleElement()
                .asString()
                .contains("incr.aof is damaged");
        assertThatThrownBy(MadeBackup.choice(folder())::latest).hasMessageContaining("checksum");
        assertThat(MadeBackup.data(MadeBackup.choice(folder()).at(before, 0))).endsWith("a first;");
        assertThat(MadeBackup.data(salvaged(folder()))).endsWith("a first;");
    }

    @ParameterizedTest
    @CsvSource({"false", "true"})
    void aWriterThatLosesItsOpenIncrementGoesOnFromBeforeIt(boolean isDeleted) throws Exception {
        try (MadeBackup made = new MadeBackup(folder(), START)) {
            made.shard(0).snapshot("a").write("SET", "key", "1");
            Path increment = MadeBackup.files(folder(), ".*incr.aof").get(0);
            Files.write(increment, new byte[5]);
            if (isDeleted) {
                Files.delete(increment);
            }

            assertThatThrownBy(() -> made.shard(0).write("SET", "key", "2")).hasMessageContaining(increment.toString());
            assertThat(made.shard(0).resume().offset).isZero();
            made.shard(0).write("SET", "key", "1").write("SET", "key", "2");
            made.moment();
        }

        assertThat(MadeBackup.data(MadeBackup.choice(folder()).latest())).endsWith(":a 1 2;");
    }

    @Test
    void aPackedFileOfAnotherSizeIsSeenWithoutReadingIt() throws Exception {
        try (MadeBackup made = new MadeBackup(folder(), START)) {
            made.shard(0).snapshot("a");
            made.moment();
            made.stop(true, List.of());
        }
        Files.write(MadeBackup.files(folder(), ".*rdb.gz").get(0), new byte[0]);

        assertThat(BackupFolder.open(folder()).damage())
                .singleElement()
                .asString()
                .contains("does not decompress");
        assertThat(BackupFolder.open(folder()).runs()).noneMatch(run -> run.canResume(Set.of("history0")));
    }
}
