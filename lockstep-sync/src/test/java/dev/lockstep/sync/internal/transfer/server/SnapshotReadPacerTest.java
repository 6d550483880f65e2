package dev.lockstep.sync.internal.transfer.server;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SnapshotReadPacerTest {

    private static final long NANOS_PER_SECOND = 1_000_000_000;
    private static final long PIECE_BYTES = 16 << 10;

    private long nowNanos;

    private record Transfer(long bytes, long reads) {}

    /** Simulates one second of a sender that stalls while its unread bytes fill half of the receive buffer. */
    private Transfer transfer(long bytesPerSecond, int receiveBufferBytes) {
        SnapshotReadPacer pacer = new SnapshotReadPacer(() -> nowNanos, () -> receiveBufferBytes, RoundTripTime.ZERO);
        long nanosPerPiece = NANOS_PER_SECOND * PIECE_BYTES / bytesPerSecond;
        long bytes = 0;
        long reads = 0;
        long unread = 0;
        for (long pauseNanos = 0; nowNanos < NANOS_PER_SECOND; reads++) {
            long waitNanos = Math.max(pauseNanos, unread > 0 ? 0 : nanosPerPiece);
            nowNanos += waitNanos;
            unread = Math.min(receiveBufferBytes / 2, unread + PIECE_BYTES * waitNanos / nanosPerPiece);
            long read = Math.min(unread, ServerLinkOpener.MAX_READ_BYTES);
            unread -= read;
            bytes += read;
            pauseNanos = pacer.pauseNanosAfter(read);
        }
        return new Transfer(bytes, reads);
    }

    @Test
    void readsRarelyIfTheBufferHasRoom() {
        assertThat(transfer(100_000_000, 6 << 20).reads()).isLessThan(300); // of 6,100 pieces
    }

    @ParameterizedTest
    @CsvSource({
        "100000000, 6291456",
        "100000000, 131072",
        "700000000, 33554432",
        "2000000000, 6291456",
        "2000000000, 131072"
    })
    void hardlySlowsTheSender(long bytesPerSecond, int receiveBufferBytes) {
        assertThat(transfer(bytesPerSecond, receiveBufferBytes).bytes()).isGreaterThan(bytesPerSecond / 100 * 97);
    }

    @Test
    void neverPausesForADistantServer() {
        SnapshotReadPacer pacer = new SnapshotReadPacer(() -> nowNanos, () -> 6 << 20, new RoundTripTime(30));

        assertThat(pacer.pauseNanosAfter(PIECE_BYTES)).isZero();
    }
}
