package dev.lockstep.readthrough.internal.cache.read;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class BypassTrackerTest {

    private static final long MILLI = 1_000_000;

    private final BypassTracker bypass = new BypassTracker();
    private long now = -5_000 * MILLI;

    /** After each write one miss, and ten hits of 0.1 ms. */
    private void write(long everyMillis, long loadNanos) {
        for (int i = 0; i < BypassTracker.MISS_THRESHOLD; i++) {
            now += everyMillis * MILLI;
            bypass.recordRead("key", now - loadNanos - MILLI / 2, now, true, loadNanos);
            for (int hit = 0; hit < 10; hit++) {
                bypass.recordRead("key", now, now + MILLI / 10, false, Long.MAX_VALUE);
            }
        }
    }

    @Test
    void aBusyKeyGoesPastTheCacheForLongerEachTime() {
        for (long pause : List.of(2_000L, 4_000L, 8_000L, 8_000L)) {
            write(10, MILLI / 10);
            assertThat(bypass.isBypassed("other", now)).isFalse();
            now += pause * MILLI;
            assertThat(bypass.isBypassed("key", now - 1)).isTrue();
            assertThat(bypass.isBypassed("key", now)).isFalse();
        }
    }

    @Test
    void anExpensiveQueryStaysShielded() {
        write(10, 5 * MILLI);
        assertThat(bypass.isBypassed("key", now)).isFalse();
    }

    @Test
    void tenWritesASecondAreFew() {
        write(100, MILLI / 10);
        assertThat(bypass.isBypassed("key", now)).isFalse();
    }

    @Test
    void aCrowdThatWaitsForOneLoadIsOneMiss() {
        for (int reader = 0; reader < 100; reader++) {
            assertThat(bypass.recordRead("key", now, now + 2 * MILLI, true, MILLI))
                    .isFalse();
        }
    }
}
