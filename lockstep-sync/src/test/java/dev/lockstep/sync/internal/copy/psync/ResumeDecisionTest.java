package dev.lockstep.sync.internal.copy.psync;

import static dev.lockstep.sync.internal.copy.psync.ResumeDecision.CONTINUE_STREAM;
import static dev.lockstep.sync.internal.copy.psync.ResumeDecision.REQUEST_SNAPSHOT;
import static dev.lockstep.sync.internal.copy.psync.ResumeDecision.REQUEST_STREAM;
import static dev.lockstep.sync.internal.copy.psync.ResumeDecision.RESUME_SNAPSHOT;
import static dev.lockstep.sync.internal.copy.psync.ResumeDecision.START_OVER;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.internal.copy.psync.ResumeDecision.SpoolState;
import dev.lockstep.sync.internal.transfer.state.ShardRecord;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class ResumeDecisionTest {

    private static final SpoolState EMPTY_SPOOL = new SpoolState(false, null, false);
    private static final SpoolState ANOTHER_SNAPSHOT = new SpoolState(false, "other", false);

    private static ShardRecord record(ShardRecord.Phase phase) {
        return new ShardRecord(1, 7, phase, "a".repeat(40), 100, 0, 0, 0, "first", List.of(), List.of());
    }

    private static ResumeDecision decide(ShardRecord.Phase phase, SpoolState arrived) {
        return ResumeDecision.of(record(phase), arrived, false);
    }

    @ParameterizedTest
    @EnumSource(
            value = ShardRecord.Phase.class,
            names = {"CATCH_UP", "BEHIND", "LIVE"})
    void aTargetThatFollowsIsGivenAFullCopyOnlyIfNothingElseIsLeft(ShardRecord.Phase phase) {
        assertThat(decide(phase, new SpoolState(true, null, false))).isEqualTo(CONTINUE_STREAM);
        assertThat(decide(phase, new SpoolState(true, "first", true)))
                .as("what the spool has is there, whatever the source says")
                .isEqualTo(CONTINUE_STREAM);
        assertThat(decide(phase, EMPTY_SPOOL)).isEqualTo(REQUEST_STREAM);
        assertThat(decide(phase, ANOTHER_SNAPSHOT))
                .as("an old snapshot would take the target back")
                .isEqualTo(REQUEST_STREAM);
        assertThat(decide(phase, new SpoolState(false, "other", true))).isEqualTo(START_OVER);
        assertThat(decide(phase, new SpoolState(false, null, true))).isEqualTo(REQUEST_SNAPSHOT);
    }

    @Test
    void theRestOfASnapshotIsTakenUntilTheStreamHasBegun() {
        SpoolState same = new SpoolState(true, "first", false);
        assertThat(decide(ShardRecord.Phase.COPY, same)).isEqualTo(RESUME_SNAPSHOT);
        assertThat(ResumeDecision.of(record(ShardRecord.Phase.COPY), same, true))
                .as("the snapshot would undo what came behind it")
                .isEqualTo(START_OVER);
        assertThat(decide(ShardRecord.Phase.COPY, ANOTHER_SNAPSHOT)).isEqualTo(START_OVER);
        assertThat(decide(ShardRecord.Phase.COPY, EMPTY_SPOOL)).isEqualTo(REQUEST_SNAPSHOT);
    }

    @Test
    void whatDiffersIsCopiedAnewThoughTheSpoolGoesOn() {
        assertThat(decide(ShardRecord.Phase.DIVERGED, new SpoolState(true, "first", false)))
                .isEqualTo(START_OVER);
        assertThat(decide(ShardRecord.Phase.DIVERGED, new SpoolState(true, null, false)))
                .isEqualTo(REQUEST_SNAPSHOT);
    }

    @Test
    void withoutARecordEverythingIsCopied() {
        assertThat(ResumeDecision.of(null, ANOTHER_SNAPSHOT, false)).isEqualTo(START_OVER);
        assertThat(ResumeDecision.of(null, EMPTY_SPOOL, false)).isEqualTo(REQUEST_SNAPSHOT);
    }
}
