package dev.lockstep.sync.internal.psync;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class CheckBarrierTest {

    private final CheckBarrier barrier = new CheckBarrier();
    private final AtomicBoolean first = new AtomicBoolean(true);

    @BeforeEach
    void expectTwo() {
        barrier.expect(1, "a");
        barrier.expect(2, "b");
    }

    @Test
    void aSnapshotThatWasReplacedMustBeCheckedAgain() {
        barrier.checked(1, first::get);
        assertThat(barrier.poll()).containsExactly("b");
        first.set(false);
        barrier.checked(2, () -> true);
        assertThat(barrier.poll()).containsExactly("a");
    }

    @Test
    void aShardThatResumesHasPassedOnceTheSourceHasContinuedItsStream() {
        first.set(false);
        barrier.follows(1, first::get);
        assertThat(barrier.poll()).containsExactly("a", "b");
        first.set(true);
        assertThat(barrier.poll()).containsExactly("b");
        first.set(false);
        assertThat(barrier.poll()).containsExactly("b");
    }

    @Test
    void itStaysOpenAndWaitsForNoShardThatHasLeftOrJoined() {
        barrier.checked(1, first::get);
        barrier.checked(3, () -> false);
        barrier.leave(2);
        assertThat(barrier.poll()).isEmpty();
        first.set(false);
        barrier.checked(1, first::get);
        assertThat(barrier.poll()).isEmpty();
    }
}
