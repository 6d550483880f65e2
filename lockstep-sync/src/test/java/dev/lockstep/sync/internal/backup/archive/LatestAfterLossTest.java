package dev.lockstep.sync.internal.backup.archive;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.sync.Backup;
import dev.lockstep.sync.LossCandidate;
import dev.lockstep.sync.Restore;
import dev.lockstep.sync.internal.backup.load.LoadSource;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** After a known loss, the latest restore point is no default. */
class LatestAfterLossTest {

    @TempDir
    Path folder;

    /** Records 1,000 keys, and then the given number. Returns the time of the latest moment. */
    private Instant record(@Nullable String name, LossCandidate candidate, long remainingKeys) throws Exception {
        try (MadeBackup made = new MadeBackup(folder, MadeBackup.START)) {
            made.shard(0).snapshot("a").keys = 1_000;
            made.moment();
            RecordedMoment before = made.moment();
            made.shard(0).write("DEL", "k").keys = remainingKeys;
            made.moment();
            if (name != null) {
                MomentLog.addNamed(
                        folder, name, before, new RecordedIncident(made.now, "Lost", remainingKeys < 500, candidate));
            }
            made.stop();
            return made.now;
        }
    }

    @ParameterizedTest
    @ValueSource(longs = {0, 700})
    void aLossNeedsAChoiceUntilItIsReleased(long remainingKeys) throws Exception {
        Instant latest = record("before-loss-1", LossCandidate.LAST, remainingKeys);

        assertThatThrownBy(() -> Restore.latest(folder))
                .hasMessageContainingAll("--until before-loss-1", "1,000 keys", "--until latest", latest.toString());
        assertThatThrownBy(Restore.from(folder).salvage(true)::latest).hasMessageContaining("before-loss-1");
        assertThatThrownBy(() -> LoadSource.fromPaths(List.of(folder)).findFiles(warning -> {}))
                .hasMessageContaining("before-loss-1");
        assertThat(Restore.at(folder, latest).time()).isEqualTo(latest);
        assertThat(Restore.from(folder).latestDespiteLoss().time()).isEqualTo(latest);

        Backup.release(folder, "before-loss-1");
        assertThat(Restore.latest(folder).time()).isEqualTo(latest);
    }

    @Test
    void aLossThatHasNoNameYetNeedsAChoice() throws Exception {
        record(null, LossCandidate.LAST, 1);

        assertThatThrownBy(() -> Restore.latest(folder))
                .hasMessageContaining("--until " + MadeBackup.START.plusSeconds(2));
    }

    @Test
    void aStaleBackupNeedsAChoice() throws Exception {
        Instant latest = record(null, LossCandidate.LAST, 900);
        assertThat(Restore.latest(folder).time()).isEqualTo(latest);

        StaleMarkerFile.write(folder, "The sync has stopped");
        assertThatThrownBy(() -> Restore.latest(folder)).hasMessageContainingAll("sync has stopped", "--until latest");
    }

    @Test
    void theCleanUpOfARestoreIsNoLoss() throws Exception {
        Instant latest = record("before-cleanup-1", LossCandidate.LAST, 10);

        assertThat(Restore.latest(folder).time()).isEqualTo(latest);
    }

    @Test
    void aSlowDeclineFromWhichTheSourceHasRecoveredIsNoLoss() throws Exception {
        Instant latest = record("before-loss-1", LossCandidate.EARLIEST, 950);

        assertThat(Restore.latest(folder).time()).isEqualTo(latest);
    }
}
