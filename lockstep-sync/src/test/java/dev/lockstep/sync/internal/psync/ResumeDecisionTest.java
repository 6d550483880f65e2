package dev.lockstep.sync.internal.psync;

import static dev.lockstep.sync.internal.psync.ResumeDecision.ASK_FOR_SNAPSHOT;
import static dev.lockstep.sync.internal.psync.ResumeDecision.ASK_FOR_STREAM;
import static dev.lockstep.sync.internal.psync.ResumeDecision.FOLLOW;
import static dev.lockstep.sync.internal.psync.ResumeDecision.START_OVER;
import static dev.lockstep.sync.internal.psync.ResumeDecision.TAKE_THE_REST;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.internal.sink.ShardRecord;
import dev.lockstep.sync.internal.psync.ResumeDecision.Arrived;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class ResumeDecisionTest {

    private static final Arrived ANOTHER_SNAPSHOT = new Arrived(false, "other", false);

    private static ShardRecord record(ShardRecord.Phase phase) {
        return new ShardRecord(1, 7, phase, "a".repeat(40), 100, 0, 0, 0, "first", List.of());
    }

    private static ResumeDecision decide(ShardRecord.Phase phase, Arrived arrived) {
        return ResumeDecision.of(record(phase), arrived, false);
    }

    @ParameterizedTest
    @EnumSource(
            value = ShardRecord.Phase.class,
            names = {"CATCH_UP", "BEHIND", "LIVE"})
    void aTargetThatFollowsIsGivenAFullCopyOnlyIfNothingElseIsLeft(ShardRecord.Phase phase) {
        assertThat(decide(phase, new Arrived(true, null, false))).isEqualTo(FOLLOW);
        assertThat(decide(phase, new Arrived(true, "first", true)))
                .as("what the spool has is there, whatever the source says")
                .isEqualTo(FOLLOW);
        assertThat(decide(phase, Arrived.NOTHING)).isEqualTo(ASK_FOR_STREAM);
        assertThat(decide(phase, ANOTHER_SNAPSHOT))
                .as("an old snapshot would take the target back")
                .isEqualTo(ASK_FOR_STREAM);
        assertThat(decide(phase, new Arrived(false, "other", true))).isEqualTo(START_OVER);
        assertThat(decide(phase, new Arrived(false, null, true))).isEqualTo(ASK_FOR_SNAPSHOT);
    }

    @Test
    void theRestOfASnapshotIsTakenUntilTheStreamHasBegun() {
        Arrived same = new Arrived(true, "first", false);
        assertThat(decide(ShardRecord.Phase.COPY, same)).isEqualTo(TAKE_THE_REST);
        assertThat(ResumeDecision.of(record(ShardRecord.Phase.COPY), same, true))
                .as("the snapshot would undo what came behind it")
                .isEqualTo(START_OVER);
        assertThat(decide(ShardRecord.Phase.COPY, ANOTHER_SNAPSHOT)).isEqualTo(START_OVER);
        assertThat(decide(ShardRecord.Phase.COPY, Arrived.NOTHING)).isEqualTo(ASK_FOR_SNAPSHOT);
    }

    @Test
    void whatDiffersIsCopiedAnewThoughTheSpoolGoesOn() {
        assertThat(decide(ShardRecord.Phase.DIVERGED, new Arrived(true, "first", false)))
                .isEqualTo(START_OVER);
        assertThat(decide(ShardRecord.Phase.DIVERGED, new Arrived(true, null, false)))
                .isEqualTo(ASK_FOR_SNAPSHOT);
    }

    @Test
    void withoutARecordEverythingIsCopied() {
        assertThat(ResumeDecision.of(null, ANOTHER_SNAPSHOT, false)).isEqualTo(START_OVER);
        assertThat(ResumeDecision.of(null, Arrived.NOTHING, false)).isEqualTo(ASK_FOR_SNAPSHOT);
    }
}
