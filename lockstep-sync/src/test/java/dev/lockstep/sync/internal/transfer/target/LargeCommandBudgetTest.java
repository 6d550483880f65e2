package dev.lockstep.sync.internal.transfer.target;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class LargeCommandBudgetTest {

    @Test
    void oneShardAtATimeGoesBeyondTheBoundSoThatNoneWaitsForEver() throws InterruptedException {
        LargeCommandBudget memory = new LargeCommandBudget(100);
        LargeCommandBudget.Reservation one = memory.newReservation();
        LargeCommandBudget.Reservation other = memory.newReservation();
        assertThat(one.growTo(50, 0)).isTrue();
        assertThat(other.growTo(50, 0)).isTrue();
        assertThat(one.growTo(400, 0)).isTrue();
        assertThat(one.growTo(800, 0)).isTrue();
        assertThat(other.growTo(51, 0)).isFalse();
        one.releaseOverLimit();
        assertThat(other.growTo(200, 0)).isTrue();
        assertThat(one.growTo(801, 0)).isFalse();
        other.close();
        assertThat(one.growTo(801, 0)).isTrue();
    }
}
