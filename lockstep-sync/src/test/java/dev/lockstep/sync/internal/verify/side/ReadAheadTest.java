package dev.lockstep.sync.internal.verify.side;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.internal.transfer.server.RoundTripTime;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ReadAheadTest {

    @ParameterizedTest(name = "{0} ms, a heap of {1} MB")
    @CsvSource(delimiter = '|', textBlock = """
            0    | 256  | 1  | 1 | 6
            30   | 256  | 11 | 8 | 12
            150  | 256  | 51 | 8 | 24
            150  | 40   | 51 | 8 | 6
            5000 | 8192 | 64 | 8 | 24
            """)
    void aFartherServerIsAskedForMoreAtOnceUpToALimit(long millis, long heap, int pages, int perScan, int batches) {
        RoundTripTime distance = new RoundTripTime(millis);
        assertThat(ReadAhead.pagesPerRoundTrip(distance)).isEqualTo(pages);
        assertThat(ReadAhead.pagesPerScan(distance)).isEqualTo(perScan);
        assertThat(ReadAhead.maxConcurrentBatches(distance, 1, heap << 20)).isEqualTo(batches);
    }

    @ParameterizedTest(name = "{0} shards and cores, a heap of {1} MB")
    @CsvSource({"2, 256, 6", "16, 256, 16", "64, 256, 32", "64, 40, 6"})
    void moreShardsAndCoresGetMoreBatchesAsFarAsTheHeapGoes(int busy, long heap, int batches) {
        assertThat(ReadAhead.maxConcurrentBatches(RoundTripTime.ZERO, busy, heap << 20))
                .isEqualTo(batches);
    }
}
