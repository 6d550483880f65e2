package dev.lockstep.sync.internal.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.internal.archive.BackupFolder;
import dev.lockstep.sync.internal.archive.MadeBackup;
import dev.lockstep.sync.internal.archive.RecordedMoment;
import dev.lockstep.topology.Position;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Which losses of a made source get a named moment. */
class IncidentsTest {
    private final List<String> warnings = new ArrayList<>();

    @TempDir
    Path folder;

    private List<BackupFolder.Named> name(Incidents incidents) throws IOException {
        incidents.nameMomentsBefore(BackupFolder.open(folder), Instant.MAX, warnings::add);
        return BackupFolder.open(folder).named();
    }

    private static Incidents.Flush flush(MadeBackup made, int number) throws IOException {
        MadeBackup.Shard shard = made.shard(number);
        Incidents.Flush flush = new Incidents.Flush(
                number, shard.run, new Position(shard.history, shard.offset), "FLUSHALL", 0, made.now.plusMillis(500));
        shard.write("FLUSHALL").keys = 0;
        return flush;
    }

    @Test
    void theMomentBeforeAFlushHasEvenTheLastWrite() throws Exception {
        try (MadeBackup made = new MadeBackup(folder, MadeBackup.START)) {
            Incidents incidents = new Incidents(BackupFolder.open(folder));
            made.shard(0).snapshot("a").keys = 1_000;
            incidents.see(made.moment());
            made.shard(0).write("SET", "key", "last");
            incidents.see(flush(made, 0));
            incidents.see(made.moment());

            assertThat(name(incidents)).singleElement().matches(BackupFolder.Named::isPinned);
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
            Incidents incidents = new Incidents(BackupFolder.open(folder));
            made.shard(0).snapshot("a").keys = 500;
            made.shard(1).snapshot("b").keys = 500;
            RecordedMoment whole = made.moment();
            Incidents.Flush arrivesLate = flush(made, 1);
            made.moment();
            incidents.see(flush(made, 0));
            incidents.see(arrivesLate);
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
            Incidents incidents = new Incidents(BackupFolder.open(folder));
            made.shard(0).snapshot("a");
            for (int keys : List.of(900, 1_000, 995, 800, 600, 400, 350)) {
                made.shard(0).keys = keys;
                incidents.see(made.moment());
            }

            assertThat(name(incidents))
                    .singleElement()
                    .matches(one -> one.moment().keys() == 995);
        }
    }

    @Test
    void aSmallerLossSaysThatItIsNotPinned() throws Exception {
        try (MadeBackup made = new MadeBackup(folder, MadeBackup.START)) {
            Incidents incidents = new Incidents(BackupFolder.open(folder));
            made.shard(0).snapshot("a");
            for (int keys : List.of(9_000, 1_000, 0)) {
                made.shard(0).keys = keys;
                incidents.see(made.moment());
                name(incidents);
            }

            assertThat(warnings).hasSize(2).last().asString().endsWith("--release before-loss-20260105T100002Z");
        }
    }

    @Test
    void aSmallQueueThatRunsEmptyIsNoLoss() throws Exception {
        try (MadeBackup made = new MadeBackup(folder, MadeBackup.START)) {
            Incidents incidents = new Incidents(BackupFolder.open(folder));
            made.shard(0).snapshot("a").keys = 20;
            incidents.see(made.moment());
            made.shard(0).keys = 0;
            incidents.see(made.moment());

            assertThat(name(incidents)).isEmpty();
        }
    }

    @Test
    void aSourceThatCameBackEmptyBetweenTwoRunsIsNamedOnce() throws Exception {
        for (int night = 0; night < 3; night++) {
            try (MadeBackup made = new MadeBackup(folder, MadeBackup.START.plus(Duration.ofDays(10L * night)))) {
                Incidents incidents = new Incidents(BackupFolder.open(folder));
                made.shard(0).history = "start" + night;
                made.shard(0).snapshot("night" + night).keys = night == 0 ? 3 : 0;
                incidents.see(made.moment());
                name(incidents);
                made.stop();
            }
        }

        assertThat(warnings).singleElement().asString().contains("come back with 0 of 3 keys");
        assertThat(MadeBackup.data(MadeBackup.choice(folder).named("before-loss-20260115T100001Z", 0)))
                .endsWith("night0;");
    }
}
