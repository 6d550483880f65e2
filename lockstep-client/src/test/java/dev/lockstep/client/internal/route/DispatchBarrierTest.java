package dev.lockstep.client.internal.route;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class DispatchBarrierTest {

    private final DispatchBarrier dispatches = new DispatchBarrier();

    @Test
    void waitsForThoseWhoAreInside() {
        int stripe = dispatches.enter();
        DispatchBarrier.Wait wait = dispatches.startWait();
        assertThat(wait.isDone()).isFalse();
        dispatches.leave(stripe);
        assertThat(wait.isDone()).isTrue();
    }

    @Test
    void isOverForGoodOnceNobodyWasInside() {
        DispatchBarrier.Wait wait = dispatches.startWait();
        assertThat(wait.isDone()).isTrue();
        int stripe = dispatches.enter();
        assertThat(wait.isDone()).isTrue();
        assertThat(dispatches.startWait().isDone()).isFalse();
        dispatches.leave(stripe);
    }
}
