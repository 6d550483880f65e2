package dev.lockstep.sync.internal.verify.scan;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class KeyBloomFilterTest {

    private static final int KEYS = 200_000;

    @ParameterizedTest
    @ValueSource(longs = {0, 1, -7_046_029_254_386_353_131L})
    void containsEveryAddedNameAndUnderOnePercentOfTheOthers(long seed) {
        KeyBloomFilter filter = new KeyBloomFilter(KEYS, 1 << 20, seed);

        names(0).forEach(filter::add);

        assertThat(names(0).filter(filter::mightContain).count()).isEqualTo(KEYS);
        assertThat(names(KEYS).filter(filter::mightContain).count()).isLessThan(KEYS / 100);
        assertThat(filter.falsePositiveRate()).isLessThan(0.01);
    }

    @ParameterizedTest
    @ValueSource(ints = {1 << 16, 1 << 17, 1 << 18})
    void anOverfullFilterKnowsItsFalsePositiveRate(int maxBytes) {
        KeyBloomFilter filter = new KeyBloomFilter(KEYS, maxBytes, 1);

        names(0).forEach(filter::add);

        assertThat(filter.falsePositiveRate() * KEYS)
                .isCloseTo(names(KEYS).filter(filter::mightContain).count(), withinPercentage(10));
    }

    private static Stream<byte[]> names(int first) {
        return IntStream.range(first, first + KEYS).mapToObj(i -> ("user:" + i).getBytes(UTF_8));
    }
}
