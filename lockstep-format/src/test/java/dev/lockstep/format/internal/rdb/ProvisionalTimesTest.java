package dev.lockstep.format.internal.rdb;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

class ProvisionalTimesTest {

    private static final long YEAR_2200 = 7_258_118_400_000L;

    @Test
    void everyTimeKeepsItsOrderAndComesBack() {
        TreeSet<Long> all = new TreeSet<>(List.of(Long.MAX_VALUE));
        Random random = new Random(1);
        for (int bits = 1; bits < 63; bits++) {
            for (long near : new long[] {1L << bits, (1L << bits) - (1L << 44), (1L << bits) - (1L << 51)}) {
                all.addAll(List.of(near - 2, near - 1, near, near + 1, (1L << bits) + random.nextLong(1L << bits)));
            }
        }
        Set<Long> times = all.tailSet(0L);
        for (ProvisionalTimes provisional : List.of(ProvisionalTimes.ofKeys(), ProvisionalTimes.ofFields())) {
            times.forEach(provisional::provisionalMillis);
            provisional.seal();
            long before = YEAR_2200;
            for (long time : times) {
                long written = provisional.provisionalMillis(time);
                assertThat(written).isGreaterThan(before);
                assertThat(provisional.isInProvisionalRange(written) ? provisional.trueMillis(written, 0) : written)
                        .isEqualTo(time);
                before = written;
            }
        }
    }
}
