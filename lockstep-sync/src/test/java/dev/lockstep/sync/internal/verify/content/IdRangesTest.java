package dev.lockstep.sync.internal.verify.content;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.internal.verify.content.IdRanges.Range;
import java.math.BigInteger;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

class IdRangesTest {

    private static final String HIGHEST = "18446744073709551615-18446744073709551615";

    static IntStream seeds() {
        return IntStream.range(0, 100);
    }

    /** The count and the newest ID may be wrong, since the stream changes while it is read. */
    @ParameterizedTest
    @MethodSource("seeds")
    void eachIdIsReadExactlyOnce(int seed) {
        Random random = new Random(seed);
        NavigableMap<BigInteger, String> ids = new TreeMap<>();
        for (int i = random.nextInt(300); i >= 0; i--) {
            String id = random.nextInt(200) == 0 ? HIGHEST : part(random) + "-" + part(random);
            ids.put(IdRanges.parseId(id), id);
        }
        IdRanges ranges = new IdRanges();
        ranges.expectUpTo(List.copyOf(ids.values()).get(random.nextBoolean() ? ids.size() - 1 : ids.size() / 2));
        int page = 1 + random.nextInt(10);
        List<String> read = new ArrayList<>();
        List<Range> asked;
        do {
            int most = 1 + random.nextInt(20);
            asked = ranges.take(1 + random.nextInt(20), most);
            assertThat(asked).hasSizeLessThanOrEqualTo(most);
            for (Range range : asked) {
                BigInteger from = IdRanges.parseId(range.start().equals("-") ? "0-0" : range.start());
                BigInteger to = IdRanges.parseId(range.end().equals("+") ? HIGHEST : range.end());
                List<String> reply = ids.subMap(from, true, to, true).values().stream()
                        .limit(page)
                        .toList();
                read.addAll(reply);
                if (reply.size() == page) {
                    ranges.continueAfter(range, reply.get(0), reply.get(page - 1));
                }
            }
        } while (!asked.isEmpty());
        assertThat(read).containsExactlyInAnyOrderElementsOf(ids.values());
    }

    /** Mostly near the lowest or the highest number. */
    private static String part(Random random) {
        return Long.toUnsignedString(random.nextInt(10) == 0 ? random.nextLong() : random.nextInt(20) - 3);
    }
}
