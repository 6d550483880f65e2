package dev.lockstep.sync.internal.backup.recorder;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.sync.Backup;
import dev.lockstep.sync.BackupListing;
import dev.lockstep.sync.LossCandidate;
import dev.lockstep.sync.internal.backup.archive.BackupFolder;
import dev.lockstep.sync.internal.backup.archive.MadeBackup;
import dev.lockstep.sync.internal.backup.archive.RecordedMoment;
import dev.lockstep.topology.Position;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Which losses of a made source get a named moment. */
class IncidentTrackerTest {
    private final List<String> warnings = new ArrayList<>();

    @TempDir
    Path folder;

    private List<BackupFolder.NamedMoment> name(IncidentTracker incidents) throws IOException {
        incidents.recordDueIncidents(BackupFolder.open(folder), Instant.MAX, warnings::add);
        return BackupFolder.open(folder).namedMoments();
    }

    private static IncidentTracker.Flush flush(MadeBackup made, int number) throws IOException {
        MadeBackup.Shard shard = made.shard(number);
        IncidentTracker.Flush flush = new IncidentTracker.Flush(
                number,
                shard.run,
                new Position(shard.replicationId, shard.offset),
                "FLUSHALL",
                0,
                made.now.plusMillis(500),
                made.now.plusMillis(500));
        shard.write("FLUSHALL").keys = 0;
        return flush;
    }

    @Test
    void theMomentBeforeAFlushHasEvenTheLastWrite() throws Exception {
        try (MadeBackup made = new MadeBackup(folder, MadeBackup.START)) {
            IncidentTracker incidents = new IncidentTracker(BackupFolder.open(folder));
            made.shard(0).snapshot("a").keys = 1_000;
            incidents.onMoment(made.moment());
            made.shard(0).write("SET", "key", "last");
            incidents.onFlush(flush(made, 0));
            incidents.onMoment(made.moment());

            assertThat(name(incidents)).singleElement().matches(BackupFolder.NamedMoment::isPinned);
            assertThat(warnings)
                    .singleElement()
                    .asString()
                    .contains("FLUSHALL", "1,000 keys", "--until before-flushall-20260105T100001Z");
            assertThat(MadeBackup.data(MadeBackup.choice(folder).named("before-flushall-20260105T100001Z", 0)))
                    .endsWith("a last;");
        }
    }

    @Test
    void theMomentOfAClusterPrecedesTheFlushOfEachShard() throws Exception {
        try (MadeBackup made = new MadeBackup(folder, MadeBackup.START, null, 2)) {
            IncidentTracker incidents = new IncidentTracker(BackupFolder.open(folder));
            made.shard(0).snapshot("a").keys = 500;
            made.shard(1).snapshot("b").keys = 500;
            RecordedMoment whole = made.moment();
            IncidentTracker.Flush arrivesLate = flush(made, 1);
            made.moment();
            incidents.onFlush(flush(made, 0));
            incidents.onFlush(arrivesLate);
            made.moment();

            assertThat(name(incidents))
                    .singleElement()
                    .matches(one -> one.moment().equals(whole) && one.isPinned());
            assertThat(warnings).singleElement().asString().contains("FLUSHALL on all shards");
        }
    }

    @Test
    void aLossOverSomeSecondsIsNamedByTheLastMomentWithAllKeys() throws Exception {
        try (MadeBackup made = new MadeBackup(folder, MadeBackup.START)) {
            IncidentTracker incidents = new IncidentTracker(BackupFolder.open(folder));
            made.shard(0).snapshot("a");
            for (int keys : List.of(900, 1_000, 995, 800, 600, 400, 350)) {
                made.shard(0).keys = keys;
                incidents.onMoment(made.moment());
            }

            assertThat(name(incidents))
                    .singleElement()
                    .matches(one -> one.moment().keyCount() == 1_000);
        }
    }

    @Test
    void aSmallerLossSaysThatItIsNotPinned() throws Exception {
        try (MadeBackup made = new MadeBackup(folder, MadeBackup.START)) {
            IncidentTracker incidents = new IncidentTracker(BackupFolder.open(folder));
            made.shard(0).snapshot("a");
            for (int keys : List.of(9_000, 1_000, 1_000, 0)) {
                made.shard(0).keys = keys;
                incidents.onMoment(made.moment());
                name(incidents);
            }

            assertThat(warnings).hasSize(2).last().asString().endsWith("--release before-loss-20260105T100002Z");
        }
    }

    @Test
    void aSmallQueueThatRunsEmptyIsNoLoss() throws Exception {
        try (MadeBackup made = new MadeBackup(folder, MadeBackup.START)) {
            IncidentTracker incidents = new IncidentTracker(BackupFolder.open(folder));
            made.shard(0).snapshot("a").keys = 20;
            incidents.onMoment(made.moment());
            made.shard(0).keys = 0;
            incidents.onMoment(made.moment());

            assertThat(name(incidents)).isEmpty();
        }
    }

    @Test
    void aSourceThatCameBackEmptyBetweenTwoRunsIsNamedOnce() throws Exception {
        for (int night = 0; night < 3; night++) {
            try (MadeBackup made = new MadeBackup(folder, MadeBackup.START.plus(Duration.ofDays(10L * night)))) {
                IncidentTracker incidents = new IncidentTracker(BackupFolder.open(folder));
                made.shard(0).replicationId = "start" + night;
                made.shard(0).snapshot("night" + night).keys = night == 0 ? 3 : 0;
                incidents.onMoment(made.moment());
                name(incidents);
                made.stop();
            }
        }

        assertThat(warnings).singleElement().asString().contains("come back with 0 of 3 keys");
        assertThat(MadeBackup.data(MadeBackup.choice(folder).named("before-loss-20260115T100001Z", 0)))
                .endsWith("night0;");
    }

    private void count(MadeBackup made, IncidentTracker incidents, IntStream counts) throws IOException {
        for (int keys : counts.toArray()) {
            made.shard(0).keys = keys;
            incidents.onMoment(made.moment());
        }
    }

    @Test
    void aSlowLossHasTwoCandidatesAndDoesNotDisplaceThePinOfASuddenOne() throws Exception {
        try (MadeBackup made = new MadeBackup(folder, MadeBackup.START)) {
            IncidentTracker incidents = new IncidentTracker(BackupFolder.open(folder));
            made.shard(0).snapshot("slow");
            count(made, incidents, IntStream.range(-10, 600).map(second -> 10_000 - 10 * Math.max(0, second)));
            made.shard(0).write("SET", "key", "1").snapshot("sudden");
            count(made, incidents, IntStream.range(0, 2_000).map(second -> second < 1_999 ? 4_000 : 0));
            name(incidents);
            made.stop();
        }
        for (int month = 1; month <= 3; month++) {
            MadeBackup.night(folder, MadeBackup.START.plus(Duration.ofDays(30L * month)), null, "month" + month);
        }

        List<BackupListing.Incident> listed = BackupListing.of(folder).incidents();
        assertThat(listed)
                .allMatch(BackupListing.Incident::pinned)
                .extracting(BackupListing.Incident::candidate, BackupListing.Incident::keys)
                .containsExactly(
                        tuple(LossCandidate.EARLIEST, 10_000L),
                        tuple(LossCandidate.LATEST, 9_970L),
                        tuple(LossCandidate.LAST, 4_000L));
        assertThat(MadeBackup.choice(folder)
                        .named(listed.get(0).moment(), 0)
                        .warnings()
                        .toString())
                .contains("this is the earliest", listed.get(1).moment(), "9,970 keys");
        assertThat(MadeBackup.data(MadeBackup.choice(folder).named(listed.get(2).moment(), 0)))
                .endsWith("sudden;");

        Backup.release(folder, listed.get(1).moment());
        assertThat(BackupListing.of(folder).incidents())
                .extracting(BackupListing.Incident::pinned)
                .containsExactly(false, false, true);
    }

    @Test
    void aDeletionInStagesAlsoNamesTheMomentBeforeTheFirst() throws Exception {
        try (MadeBackup made = new MadeBackup(folder, MadeBackup.START)) {
            IncidentTracker incidents = new IncidentTracker(BackupFolder.open(folder));
            made.shard(0).snapshot("a");
            count(
                    made,
                    incidents,
                    IntStream.of(1_020, 1_000, 600, 0)
                            .flatMap(keys -> IntStream.generate(() -> keys).limit(60)));

            assertThat(name(incidents))
                    .allMatch(BackupFolder.NamedMoment::isPinned)
                    .extracting(
                            BackupFolder.NamedMoment::name, one -> one.moment().time())
                    .containsExactly(
                            tuple("before-loss-20260105T100301Z-earliest", MadeBackup.START.plusSeconds(60)),
                            tuple("before-loss-20260105T100301Z", MadeBackup.START.plusSeconds(180)));
        }
    }

    @ParameterizedTest
    @CsvSource({"1500, 10, false", "100, 240, false", "500, 10, true"})
    void theMomentBeforeASmallFirstStageIsPinned(int deleted, int pauseSeconds, boolean flushes) throws Exception {
        try (MadeBackup made = new MadeBackup(folder, MadeBackup.START)) {
            IncidentTracker incidents = new IncidentTracker(BackupFolder.open(folder));
            made.shard(0).snapshot("a");
            count(
                    made,
                    incidents,
                    IntStream.range(-60, pauseSeconds).map(second -> second < 0 ? 10_000 : 10_000 - deleted));
            if (flushes) {
                incidents.onFlush(flush(made, 0));
            }
            count(made, incidents, IntStream.of(0));

            List<BackupFolder.NamedMoment> named = name(incidents);
            assertThat(named)
                    .allMatch(BackupFolder.NamedMoment::isPinned)
                    .extracting(one -> one.moment().keyCount())
                    .containsExactly(10_000L, 10_000L - deleted);
            assertThat(MadeBackup.choice(folder)
                            .named(named.get(1).name(), 0)
                            .warnings()
                            .toString())
                    .contains(named.get(0).name());
        }
    }

    /** A fall of 1,200 keys a minute is itself a loss, with more keys than the scan. */
    @ParameterizedTest
    @CsvSource({"417", "900", "1200"})
    void aScanInTheEveningHasPinnedCandidatesAroundItsStart(int fallPerMinute) throws Exception {
        try (MadeBackup made = new MadeBackup(folder, MadeBackup.START)) {
            IncidentTracker incidents = new IncidentTracker(BackupFolder.open(folder));
            made.shard(0).snapshot("a");
            for (int minute = 0; minute <= 480; minute++) {
                made.now = made.now.plusSeconds(59);
                count(made, incidents, IntStream.of(1_000_000 - minute * fallPerMinute));
            }
            Instant start = made.now;
            int keys = (int) made.shard(0).keys;
            count(made, incidents, IntStream.rangeClosed(1, 300).map(second -> keys - keys * second / 300));

            assertThat(name(incidents))
                    .filteredOn(one -> one.incident().time().isAfter(start))
                    .allMatch(BackupFolder.NamedMoment::isPinned)
                    .extracting(one -> one.moment().time())
                    .containsExactly(start, start.plusSeconds(1));
        }
    }

    @Test
    void twoLossesInOneSecondOfAClockThatWasSetBackGetTheirOwnNames() throws Exception {
        try (MadeBackup made = new MadeBackup(folder, MadeBackup.START)) {
            IncidentTracker incidents = new IncidentTracker(BackupFolder.open(folder));
            made.shard(0).snapshot("a");
            count(made, incidents, IntStream.of(1_000, 0));
            made.now = MadeBackup.START;
            count(made, incidents, IntStream.of(2_000, 0));

            assertThat(name(incidents))
                    .extracting(
                            BackupFolder.NamedMoment::name, one -> one.moment().keyCount())
                    .containsExactlyInAnyOrder(
                            tuple("before-loss-20260105T100002Z", 1_000L),
                            tuple("before-loss-20260105T100002Z-2", 2_000L));
        }
    }

    @Test
    void aNameWaitsForTheWritesOfItsMoment() throws Exception {
        try (MadeBackup made = new MadeBackup(folder, MadeBackup.START)) {
            IncidentTracker incidents = new IncidentTracker(BackupFolder.open(folder));
            MadeBackup.Shard shard = made.shard(0).snapshot("a");
            count(made, incidents, IntStream.of(1_000));
            shard.offset = RespCommand.of("SET", "key", "late").totalBytes();
            count(made, incidents, IntStream.of(1_000, 0));
            incidents.recordDueIncidents(BackupFolder.open(folder), made.now.plusSeconds(10), warnings::add);
            shard.offset = 0;
            shard.write("SET", "key", "late");
            String name = name(incidents).get(0).name();

            assertThat(MadeBackup.data(MadeBackup.choice(folder).named(name, 0)))
                    .endsWith("a late;");
        }
    }

    @Test
    void aNewProcessKnowsAPeakInTheMiddleOfAnOldFile() throws Exception {
        try (MadeBackup made = new MadeBackup(folder, MadeBackup.START)) {
            IncidentTracker killed = new IncidentTracker(BackupFolder.open(folder));
            made.shard(0).snapshot("a");
            count(made, killed, IntStream.range(-300, 300).map(second -> 1_000 - Math.abs(second)));
            made.now = made.now.plus(Duration.ofHours(3));
            count(made, killed, IntStream.of(510));
            IncidentTracker incidents = new IncidentTracker(BackupFolder.open(folder));
            count(made, incidents, IntStream.of(490));

            assertThat(name(incidents))
                    .extracting(one -> one.incident().description())
                    .containsExactly("The source has only 490 of 1,000 keys", "The source has only 490 of 1,000 keys");
        }
    }

    @Test
    void aNewProcessDoesNotNameTheRestartOfAShardAgain() throws Exception {
        try (MadeBackup made = new MadeBackup(folder, MadeBackup.START, null, 2)) {
            IncidentTracker killed = new IncidentTracker(BackupFolder.open(folder));
            made.shard(0).snapshot("a");
            made.shard(1).snapshot("b").keys = 5_000;
            count(made, killed, IntStream.of(1_000));
            made.shard(0).replicationId = "restarted";
            count(made, killed, IntStream.of(0)); // before the new snapshot, so it is never sound
            made.shard(0).offset = 100;
            made.shard(0).snapshot("empty");
            count(made, killed, IntStream.of(0));

            assertThat(name(killed)).hasSize(1);
            assertThat(name(new IncidentTracker(BackupFolder.open(folder)))).hasSize(1);
        }
    }

    @ParameterizedTest
    @CsvSource({"4950, false", "4000, true"})
    void theTemporaryKeysOfARestoreAreNoLoss(int temporaryKeys, boolean isLoss) throws Exception {
        try (MadeBackup made = new MadeBackup(folder, MadeBackup.START)) {
            IncidentTracker incidents = new IncidentTracker(BackupFolder.open(folder));
            made.shard(0).snapshot("a").keys = 5_000;
            incidents.onMoment(made.moment());
            IntStream.range(0, temporaryKeys).forEach(i -> incidents.onStagingKeyDeleted(made.now));
            made.shard(0).keys = 50;
            incidents.onMoment(made.moment());

            name(incidents);

            assertThat(name(new IncidentTracker(BackupFolder.open(folder))))
                    .singleElement()
                    .matches(named -> named.isPinned() == isLoss);
            assertThat(warnings).hasSize(isLoss ? 1 : 0);
        }
    }
}
