package dev.lockstep.cli.data;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.SyncProgress.Lane;
import dev.lockstep.sync.SyncProgress.Phase;
import dev.lockstep.topology.Message;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SyncLogTest {

    @ParameterizedTest
    @CsvSource({"CATCH_UP, 10, 100, false", "CATCH_UP, 10, 101, true", "FULL_COPY, 11, 100, true", "LIVE, 10, 100, true"
    })
    void aProblemIsGoneOnlyWhenTheCopyAdvancesOrIsLive(Phase phase, long snapshotBytes, long applied, boolean gone) {
        Lane stalled = new Lane(
                "shard",
                Phase.CATCH_UP,
                10,
                20,
                0,
                100,
                200,
                0,
                0,
                "no answer",
                false,
                Message.verbatim("no answer"),
                false);
        Lane reconnected =
                new Lane("shard", phase, snapshotBytes, 20, 0, applied, 200, 0, 0, "", false, Message.EMPTY, false);

        assertThat(SyncLog.hasRecovered(stalled, reconnected)).isEqualTo(gone);
    }
}
