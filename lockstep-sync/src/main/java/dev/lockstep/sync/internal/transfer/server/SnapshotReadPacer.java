package dev.lockstep.sync.internal.transfer.server;

import java.util.concurrent.TimeUnit;
import java.util.function.IntSupplier;
import java.util.function.LongSupplier;

/**
 * Pauses between the socket reads of one snapshot, as long as that does not slow the sender. A server sends a snapshot in pieces of 16 KiB,
 * and reading each piece alone costs more than parsing it. Confined to the connection's event loop.
 */
final class SnapshotReadPacer {

    static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(4);

    /** Limits the pauses that stall the sender to 2% of the time. The kernel may enlarge the receive buffer after each of them. */
    static final long SUSPENSION_NANOS = 50 * PAUSE_NANOS;

    /** A read of nearly the maximum size has probably left data in the socket. */
    private static final int FULL_READ_BYTES = ServerLinkOpener.MAX_READ_BYTES / 4 * 3;

    private final LongSupplier nanoClock;
    private final IntSupplier receiveBufferBytes;
    private final boolean isDistant;
    private long resumeAtNanos;

    /** @param receiveBufferBytes the socket's current SO_RCVBUF */
    SnapshotReadPacer(LongSupplier nanoClock, IntSupplier receiveBufferBytes, RoundTripTime roundTripTime) {
        this.nanoClock = nanoClock;
        this.receiveBufferBytes = receiveBufferBytes;
        // A distant server needs the whole receive window for the data in flight.
        this.isDistant = TimeUnit.MILLISECONDS.toNanos(roundTripTime.millis()) >= PAUSE_NANOS;
        this.resumeAtNanos = nanoClock.getAsLong();
    }

    /** How long to pause after a read of this size; 0 for no pause. */
    long pauseNanosAfter(long bytes) {
        long nowNanos = nanoClock.getAsLong();
        if (isDistant || nowNanos - resumeAtNanos < 0) {
            return 0;
        }
        // The kernel's overhead can take half of the receive buffer, so a third of it may have been all that fits.
        if (bytes >= Math.min(FULL_READ_BYTES, receiveBufferBytes.getAsInt() / 3)) {
            resumeAtNanos = nowNanos + SUSPENSION_NANOS;
            return 0;
        }
        return PAUSE_NANOS;
    }
}
