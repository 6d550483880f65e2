package dev.lockstep.sync.internal.copy.psync;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class SnapshotCheckBarrierTest {

    private final SnapshotCheckBarrier barrier = new SnapshotCheckBarrier();
    private final AtomicBoolean first = new AtomicBoolean(true);

    @BeforeEach
    void expectTwo() {
        barrier.expect(1, "a");
        barrier.expect(2, "b");
    }

    @Test
    void aSnapshotThatWasReplacedMustBeCheckedAgain() {
        barrier.onSnapshotChecked(1, first::get);
        assertThat(barrier.pollPendingShards()).containsExactly("b");
        first.set(false);
        barrier.onSnapshotChecked(2, () -> true);
        assertThat(barrier.pollPendingShards()).containsExactly("a");
    }

    @Test
    void aShardThatResumesHasPassedOnceTheSourceHasContinuedItsStream() {
        first.set(false);
        barrier.onStreamResumed(1, first::get);
        assertThat(barrier.pollPendingShards()).containsExactly("a", "b");
        first.set(true);
        assertThat(barrier.pollPendingShards()).containsExactly("b");
        first.set(false);
        assertThat(barrier.pollPendingShards()).containsExactly("b");
    }

    @Test
    void itStaysOpenAndWaitsForNoShardThatHasLeftOrJoined() {
        barrier.onSnapshotChecked(1, first::get);
        barrier.onSnapshotChecked(3, () -> false);
        barrier.removeShard(2);
        assertThat(barrier.pollPendingShards()).isEmpty();
        first.set(false);
        barrier.onSnapshotChecked(1, first::get);
        assertThat(barrier.pollPendingShards()).isEmpty();
    }
}
