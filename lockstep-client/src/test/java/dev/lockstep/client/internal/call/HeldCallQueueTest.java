package dev.lockstep.client.internal.call;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.client.OnUncovered;
import dev.lockstep.client.internal.runtime.Limits;
import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class HeldCallQueueTest {

    private static HeldCallQueue queue(int maxCalls) {
        return new HeldCallQueue(new HeldCallLimits(
                new Limits(maxCalls, 1 << 30, 1, Duration.ZERO, OnUncovered.WAIT, null, null, Limits.UNLIMITED, true)));
    }

    @Test
    void aCallersOrderSurvivesConcurrentHoldsAndReleases() {
        List<Call> calls =
                IntStream.range(0, 20_000).mapToObj(i -> Calls.of("INCR n")).toList();
        HeldCallQueue queue = queue(calls.size());
        Queue<Call> passed = new ConcurrentLinkedQueue<>();

        CompletableFuture<Void> caller = CompletableFuture.runAsync(() -> calls.forEach(queue::submit));
        while (!caller.isDone()) {
            queue.release(passed::add);
            queue.hold();
        }
        queue.release(passed::add);

        assertThat(List.copyOf(passed)).isEqualTo(calls);
    }

    @Test
    void aDestinationThatRefusesACallEndsTheRelease() {
        HeldCallQueue queue = queue(2);
        Call refused = Calls.of("INCR n");
        Call later = Calls.of("GET n");
        queue.release(call -> call.traits.isRead());

        queue.submit(refused);
        queue.submit(later);

        assertThat(queue.submit(Calls.of("GET n"))).isInstanceOf(HeldCallQueue.Outcome.Rejected.class);
        assertThat(queue.removeAll()).containsExactly(refused, later);
    }
}
