package dev.lockstep.sync.internal.copy.psync;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.HashMap;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;

class ExpiryTableTest {

    private static final int BYTES = 256 << 10;

    private final ExpiryTable table = new ExpiryTable(() -> BYTES);

    @Test
    void aTimeBeforeTheHorizonNoLongerMatters() {
        table.put(2, 1_000);
        table.setHorizon(1_000);
        assertThat(table.get(2)).isEqualTo(1_000);
        assertThat(table.get(4)).isEqualTo(ExpiryTable.UNKNOWN);
        assertThat(table.isEmpty()).isFalse();

        table.setHorizon(1_001);
        assertThat(table.get(2)).isEqualTo(ExpiryTable.NONE);
        assertThat(table.isEmpty()).isTrue();
    }

    @Test
    void anyNumberOfKeysFitsIfFewLiveAtOnce() {
        Random random = new Random(1);
        for (int now = 1; now < 500_000; now++) {
            table.setHorizon(now);
            table.put(random.nextLong(), now + 2_000);
            assertThat(table.isComplete()).isTrue();
        }
    }

    @Test
    void aFullTableIsIncompleteUntilTheEvictedTimesHavePassed() {
        Random random = new Random(1);
        long[] hashes = random.longs(50_000).toArray();
        Map<Long, Long> times = new HashMap<>();
        for (int i = 0; i < 200_000; i++) {
            long hash = hashes[random.nextInt(hashes.length)];
            times.put(hash, 1L + random.nextInt(10_000));
            table.put(hash, times.get(hash));
        }
        assertThat(table.isComplete()).isFalse();
        times.forEach((hash, time) -> assertThat(table.get(hash)).isIn(time, ExpiryTable.UNKNOWN));

        times.values().removeIf(time -> time >= table.minEvictedMillis());
        assertThat(times)
                .isNotEmpty()
                .allSatisfy((hash, time) -> assertThat(table.get(hash)).isEqualTo(time));
        table.setHorizon(10_000);
        assertThat(table.isComplete()).isFalse();
        table.setHorizon(10_001);
        assertThat(table.isComplete()).isTrue();
    }
}
