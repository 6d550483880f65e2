package dev.lockstep.sync.internal.copy.keywise;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.BitSet;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Each slot gets exactly one worker. */
class WorkerPartitionTest {

    private static BitSet slots(String digits) {
        BitSet slots = new BitSet();
        digits.chars().forEach(digit -> slots.set(digit - '0'));
        return slots;
    }

    private static List<BitSet> sets(String words) {
        return Stream.of(words.split(" ", -1)).map(WorkerPartitionTest::slots).toList();
    }

    @ParameterizedTest(name = "{4}")
    @CsvSource(delimiter = '|', textBlock = """
            012345 | 01 23 45    | 8 | 01 23 45 | no more workers than shards
            012345 | 45 01 3 2   | 2 | 012 345  | neighbours stay together
            012345 | 01 23 45    | 0 | 012345   | at least one
            012345 | 12 45       | 2 | 0123 45  | the first gets the slots of nobody
            123    | 01 23 45 67 | 4 | 1 23     | a member has only its slots
            0123   | 01 123      | 2 | 0 123    | a slot that two claim
            """)
    void splits(String all, String shards, int most, String parts, String what) {
        assertThat(WorkerPartition.split(slots(all), sets(shards), most))
                .as(what)
                .isEqualTo(sets(parts));
    }
}
