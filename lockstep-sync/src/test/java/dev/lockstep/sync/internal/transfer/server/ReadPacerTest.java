package dev.lockstep.sync.internal.transfer.server;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.LongSummaryStatistics;
import org.junit.jupiter.api.Test;

class ReadPacerTest {

    private static final long SECOND = 1_000_000_000;

    private long now;
    private final ReadPacer pace = new ReadPacer(() -> now);

    /** The rests after all reads of one second, in which pieces arrive evenly at the streams in turn. */
    private LongSummaryStatistics rests(int streams, int piecesPerSecond, int bytes) {
        LongSummaryStatistics rests = new LongSummaryStatistics();
        long[] restsUntil = new long[streams];
        for (int piece = 0; piece < piecesPerSecond; piece++) {
            now += SECOND / piecesPerSecond;
            if (now >= restsUntil[piece % streams]) {
                long rest = pace.pauseNanosAfter(bytes);
                restsUntil[piece % streams] = now + rest;
                rests.accept(rest);
            }
        }
        return rests;
    }

    @Test
    void fewOrLargePiecesAreNeverDelayed() {
        assertThat(rests(24, 1_500, 100).getMax()).isZero();
        assertThat(rests(24, 50_000, ReadPacer.LARGE_READ_BYTES).getMax()).isZero();
    }

    @Test
    void manySmallPiecesCostFewReads() {
        LongSummaryStatistics rests = rests(24, 50_000, 100);
        assertThat(rests.getCount()).isLessThan(5_000);
        assertThat(rests.getMax()).isLessThanOrEqualTo(ReadPacer.MAX_PAUSE_NANOS);
    }

    @Test
    void theRestsEndWithTheLoad() {
        rests(24, 50_000, 100);
        rests(24, 1_000, 100);
        assertThat(rests(24, 1_000, 100).getMax()).isZero();
    }
}
