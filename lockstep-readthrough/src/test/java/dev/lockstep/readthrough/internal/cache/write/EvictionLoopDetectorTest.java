package dev.lockstep.readthrough.internal.cache.write;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class EvictionLoopDetectorTest {

    private final EvictionLoopDetector detector = new EvictionLoopDetector();
    private final Thread thread = Thread.currentThread();

    private boolean waits50Millis(Thread waiter, long untilMillis) {
        return detector.recordWait(waiter, MILLISECONDS.toNanos(50), MILLISECONDS.toNanos(untilMillis));
    }

    @Test
    void theTenthWaitInARowIsALoop() {
        for (int i = 1; i < 10; i++) {
            assertThat(waits50Millis(thread, i * 55)).isFalse();
        }
        assertThat(waits50Millis(thread, 550)).isTrue();
        assertThat(waits50Millis(thread, 2000)).as("after a pause").isFalse();
    }

    @Test
    void aThreadThatMostlyDoesOtherWorkIsNoLoop() {
        for (int i = 1; i < 100; i++) {
            assertThat(waits50Millis(thread, i * 120)).isFalse();
        }
    }

    @Test
    void overlappingWaitsCountOnce() {
        for (int i = 1; i < 100; i++) {
            assertThat(waits50Millis(thread, 50 + i)).isFalse();
        }
    }

    @Test
    void waitsOfDifferentThreadsDoNotAddUp() {
        for (int i = 1; i < 100; i++) {
            assertThat(waits50Millis(new Thread(), 50 + i)).isFalse();
        }
    }
}
