package dev.lockstep.client.internal.route;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class DispatchBarrierTest {

    private final DispatchBarrier dispatches = new DispatchBarrier();

    @Test
    void waitsForThoseWhoAreInside() {
        int stripe = dispatches.enter();
        DispatchBarrier.Wait wait = dispatches.begin();
        assertThat(wait.isOver()).isFalse();
        dispatches.leave(stripe);
        assertThat(wait.isOver()).isTrue();
    }

    @Test
    void isOverForGoodOnceNobodyWasInside() {
        DispatchBarrier.Wait wait = dispatches.begin();
        assertThat(wait.isOver()).isTrue();
        int stripe = dispatches.enter();
        assertThat(wait.isOver()).isTrue();
        assertThat(dispatches.begin().isOver()).isFalse();
        dispatches.leave(stripe);
    }
}
