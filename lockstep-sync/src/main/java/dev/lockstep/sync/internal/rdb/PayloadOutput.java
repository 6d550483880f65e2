package dev.lockstep.sync.internal.rdb;

import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** Takes the bytes of a payload, and hands them on in chunks or only counts them. Not thread-safe. */
final class PayloadOutput {

    private static final int CHUNK = 256 << 10;

    private final @Nullable Chunks receiver;
    private final byte[] chunk;
    private int filled;
    private long length;
    private long crc;

    private PayloadOutput(@Nullable Chunks receiver, int room) {
        this.receiver = receiver;
        this.chunk = new byte[room];
    }

    /** Only counts. RESP needs the length of a payload before its bytes, so each value is counted first. */
    static PayloadOutput counting() {
        return new PayloadOutput(null, 0);
    }

    static PayloadOutput to(Chunks receiver, long length) {
        return new PayloadOutput(receiver, (int) Math.min(CHUNK, length));
    }

    long length() {
        return length;
    }

    void octet(int octet) throws InterruptedException, RetryLaterException {
        length++;
        if (receiver != null) {
            room(1);
            chunk[filled++] = (byte) octet;
        }
    }

    /** Eight bytes, the lowest first. */
    void int64(long number) throws InterruptedException, RetryLaterException {
        for (int shift = 0; shift < 64; shift += 8) {
            octet((int) (number >>> shift));
        }
    }

    /** A number in the form of a length. */
    void number(long number) throws InterruptedException, RetryLaterException {
        if (number < 0 || number >= 1L << 32) {
            wideNumber(number);
        } else if (number < 64) {
            octet((int) number);
        } else if (number < 1 << 14) {
            octet(0x40 | (int) (number >> 8));
            octet((int) number);
        } else {
            octet(0x80);
            for (int shift = 24; shift >= 0; shift -= 8) {
                octet((int) (number >>> shift));
            }
        }
    }

    /** The same in nine bytes, whatever the number is. */
    void wideNumber(long number) throws InterruptedException, RetryLaterException {
        octet(0x81);
        int64(Long.reverseBytes(number));
    }

    void bytes(byte[] data) throws InterruptedException, RetryLaterException {
        bytes(data, data.length);
    }

    /** The first {@code many} bytes. */
    void bytes(byte[] data, int many) throws InterruptedException, RetryLaterException {
        length += many;
        int at = 0;
        while (receiver != null && at < many) {
            int some = room(many - at);
            System.arraycopy(data, at, chunk, filled, some);
            filled += some;
            at += some;
        }
    }

    void zeros(long many) throws InterruptedException, RetryLaterException {
        length += many;
        long left = many;
        while (receiver != null && left > 0) {
            int some = room(left);
            Arrays.fill(chunk, filled, filled + some, (byte) 0);
            filled += some;
            left -= some;
        }
    }

    void copy(SnapshotBytes source, long from, long to) throws IOException, InterruptedException, RetryLaterException {
        length += to - from;
        long at = from;
        while (receiver != null && at < to) {
            int some = room(to - at);
            source.fill(at, ByteBuffer.wrap(chunk, filled, some));
            filled += some;
            at += some;
        }
    }

    /** Writes the version and the checksum, and hands on the rest. */
    void end(int version) throws InterruptedException, RetryLaterException {
        octet(version);
        octet(version >>> 8);
        int64(Crc64.update(crc, chunk, 0, filled));
        flush();
    }

    /** How many of the wanted bytes fit into the chunk now; one at least. */
    private int room(long wanted) throws InterruptedException, RetryLaterException {
        if (filled == chunk.length) {
            flush();
        }
        return (int) Math.min(wanted, chunk.length - filled);
    }

    private void flush() throws InterruptedException, RetryLaterException {
        if (receiver != null) {
            crc = Crc64.update(crc, chunk, 0, filled);
            receiver.take(chunk, filled);
            filled = 0;
        }
    }
}
