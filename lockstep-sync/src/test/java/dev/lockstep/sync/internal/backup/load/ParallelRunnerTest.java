package dev.lockstep.sync.internal.backup.load;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.lockstep.format.internal.failure.RetryLaterException;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Threads share a list, and none outlives the call. */
@Timeout(60)
class ParallelRunnerTest {

    private static final long MB = 1 << 20;

    private final ParallelRunner sides = ParallelRunner.forHeap(64 * MB, 0);

    @BeforeEach
    void needsTwoCores() {
        assumeTrue(Runtime.getRuntime().availableProcessors() > 1);
    }

    @Test
    void twoWorkAtOnceAndTheCallerHearsOfAllProgress() throws Exception {
        Thread caller = Thread.currentThread();
        CountDownLatch both = new CountDownLatch(2);
        long[] heard = {0};
        ProgressSink progress = bytes -> {
            assertThat(Thread.currentThread()).isSameAs(caller);
            heard[0] += bytes;
        };
        sides.run(List.of(1, 10, 100, 1_000), progress, (items, sink) -> {
            for (int item : items) {
                both.countDown();
                both.await();
                sink.advance(item);
            }
        });
        assertThat(heard[0]).isEqualTo(1_111);
    }

    @Test
    void aFailureStopsTheOthersWithoutAnInterrupt() {
        CountDownLatch begun = new CountDownLatch(1);
        List<Boolean> interrupted = new CopyOnWriteArrayList<>();
        assertThatThrownBy(() -> sides.run(List.of("fails", "endless"), bytes -> {}, (items, sink) -> {
                    if (items.iterator().next().equals("fails")) {
                        begun.await();
                        throw new RetryLaterException("lost");
                    }
                    try {
                        for (begun.countDown(); ; Thread.onSpinWait()) {
                            sink.advance(0);
                        }
                    } finally {
                        interrupted.add(Thread.currentThread().isInterrupted());
                    }
                }))
                .hasMessage("lost");
        assertThat(interrupted).containsExactly(false);
    }

    @Test
    void aSmallHeapOrALargeCommandLeavesOneThread() {
        assertThat(ParallelRunner.forHeap(40 * MB, 0).isParallelFor(12)).isFalse();
        assertThat(ParallelRunner.forHeap(256 * MB, 20 * MB).isParallelFor(12)).isFalse();
        assertThat(ParallelRunner.forHeap(256 * MB, MB).isParallelFor(12)).isTrue();
    }
}
