package dev.lockstep.sync.internal.copy.copier;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.sync.SyncListener;
import dev.lockstep.sync.SyncProgress;
import dev.lockstep.sync.internal.transfer.source.PrimaryTimeline;
import dev.lockstep.sync.internal.transfer.state.ShardRecord;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Position;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class ShardProgressTest {

    private final List<String> events = new ArrayList<>();
    private long nanos;
    private final PrimaryTimeline timeline = new PrimaryTimeline(() -> nanos);

    private final ShardProgress progress = new ShardProgress(
            "shard",
            () -> nanos,
            new CopyEvents(new SyncListener() {
                @Override
                public void phase(String shard, SyncProgress.Phase phase) {
                    events.add(shard + " " + phase);
                }

                @Override
                public void hindered(String shard, String why) {
                    events.add(shard + " " + why);
                }

                @Override
                public void ended(String shard, RuntimeException why) {
                    events.add(shard + " " + why.getMessage());
                    throw new IllegalStateException("a listener that fails");
                }
            }),
            timeline);

    @Test
    void aDelayIsShownOnlyWhileTheCopyCatchesUpAndNothingStallsIt() {
        progress.setPhase(ShardRecord.Phase.CATCH_UP);
        assertThat(progress.toLane(0, phase -> Message.EMPTY, Message.verbatim("too slow"), false))
                .returns("too slow", SyncProgress.Lane::problem)
                .returns(false, SyncProgress.Lane::isHindered);
        assertThat(progress.toLane(0, phase -> Message.verbatim("no stream"), Message.verbatim("too slow"), false))
                .returns("no stream", SyncProgress.Lane::problem)
                .returns(true, SyncProgress.Lane::isHindered);
        progress.setPhase(ShardRecord.Phase.LIVE);
        assertThat(progress.toLane(0, phase -> Message.EMPTY, Message.verbatim("too slow"), false)
                        .problem())
                .isEmpty();
    }

    @Test
    void whatWaitedInTheStreamBeforeAFullCopyIsNoLagAfterIt() {
        progress.onStreamProgress(900, 900, 1_000, 1);
        nanos += 60_000_000_000L;
        progress.setPhase(ShardRecord.Phase.COPY);
        progress.setPhase(ShardRecord.Phase.CATCH_UP);
        assertThat(progress.onStreamProgress(10, 10, 20, 1)).isZero();
    }

    @Test
    void theLagKeepsGrowingThroughAnotherFullCopy() {
        progress.setPhase(ShardRecord.Phase.COPY);
        nanos += 9_000_000_000L;
        assertThat(progress.toLane().lagMillis()).as("in the first one").isZero();
        progress.setPhase(ShardRecord.Phase.LIVE);
        progress.onStreamProgress(100, 100, 100, 0);
        timeline.onPollSent();
        timeline.onReply(new Position("a".repeat(40), 100), 0);
        nanos += 2_000_000_000L;

        progress.setPhase(ShardRecord.Phase.DIVERGED);
        nanos += 1_000_000_000L;
        progress.setPhase(ShardRecord.Phase.COPY);
        nanos += 4_000_000_000L;

        assertThat(progress.toLane().lagMillis()).isEqualTo(7_000);
    }

    @Test
    void theDowntimeCountsBeforeTheStreamIsBack() {
        progress.setSyncedAgo(Duration.ofSeconds(11));

        assertThat(progress.toLane().lagMillis()).isEqualTo(11_000);
    }

    @Test
    void aSourceThatCannotBeReachedMayHaveWrites() {
        progress.setPhase(ShardRecord.Phase.LIVE);
        progress.onStreamProgress(100, 100, 100, 0);
        nanos += 6_000_000_000L;

        assertThat(progress.toLane(0, phase -> Message.verbatim("no connection"), Message.EMPTY, false)
                        .lagMillis())
                .isEqualTo(6_000);
    }

    @Test
    void aListenerHearsOfChanges() {
        progress.setPhase(ShardRecord.Phase.COPY);
        progress.setPhase(ShardRecord.Phase.COPY);
        progress.onTransientFailure(Message.verbatim("no connection"));
        progress.onTransientFailure(Message.verbatim("no connection"));
        progress.setPhase(ShardRecord.Phase.CATCH_UP);
        progress.onStreamProgress(10, 10, 20, 1);
        progress.onTransientFailure(Message.verbatim("no connection"));
        progress.setPhase(ShardRecord.Phase.BEHIND);
        progress.setPhase(ShardRecord.Phase.LIVE);
        progress.onFatalFailure(new OperatorNeededException("it cannot go on"));

        assertThat(events)
                .containsExactly(
                        "shard FULL_COPY",
                        "shard no connection",
                        "shard CATCH_UP",
                        "shard no connection",
                        "shard LIVE",
                        "shard it cannot go on");
    }

    @Test
    void theLagIsHowLongTheOldestWaits() {
        progress.onStreamProgress(0, 0, 100, 0);
        nanos = 2_000_000_000L;
        progress.onStreamProgress(50, 50, 200, 1);
        assertThat(progress.toLane().lagMillis()).isEqualTo(2_000);
        progress.onStreamProgress(100, 100, 200, 1);
        assertThat(progress.toLane().lagMillis()).as("of what came later").isZero();
        nanos = 3_000_000_000L;
        progress.onStreamProgress(150, 150, 200, 2);
        assertThat(progress.toLane().lagMillis()).isEqualTo(1_000);
        progress.onStreamProgress(200, 200, 200, 3);
        assertThat(progress.toLane().lagMillis()).isZero();
    }

    @Test
    void theLagGrowsWhileTheCopyWaitsForTheTarget() {
        progress.setPhase(ShardRecord.Phase.LIVE);
        progress.onStreamProgress(0, 0, 100, 0);
        nanos = 60_000_000_000L;
        assertThat(progress.toLane().lagMillis()).isEqualTo(60_000);

        progress.onStreamProgress(100, 100, 100, 1);
        nanos += 60_000_000_000L;
        assertThat(progress.toLane().lagMillis()).as("while the source is idle").isZero();
        timeline.onPollSent();
        timeline.onReply(new Position("a".repeat(40), 150), 0);
        assertThat(progress.toLane(150, phase -> Message.EMPTY, Message.EMPTY, false))
                .returns(150L, SyncProgress.Lane::written)
                .returns(0L, SyncProgress.Lane::lagMillis);
        assertThat(progress.toLane().written())
                .as("for a reader that has not seen that offset")
                .isEqualTo(100);
        nanos += 5_000_000_000L;
        assertThat(progress.toLane().lagMillis()).as("since it has written").isEqualTo(5_000);
        progress.onStreamProgress(100, 100, 100, 1);
        assertThat(progress.toLane().lagMillis())
                .as("while that write does not arrive")
                .isEqualTo(5_000);

        progress.setMaxLiveLag(1_000);
        assertThat(progress.toLane().phase()).isEqualTo(SyncProgress.Phase.CATCH_UP);
        progress.onStreamProgress(100, 150, 150, 2);
        assertThat(progress.toLane().phase())
                .as("while only a repair is pending")
                .isEqualTo(SyncProgress.Phase.LIVE);
    }
}
