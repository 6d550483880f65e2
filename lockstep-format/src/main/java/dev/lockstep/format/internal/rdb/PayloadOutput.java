package dev.lockstep.format.internal.rdb;

import dev.lockstep.format.internal.failure.RetryLaterException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** Writes a RESTORE payload to a sink in chunks, or only counts its bytes. Not thread-safe. */
final class PayloadOutput {

    private static final int CHUNK_BYTES = 256 << 10;

    private final @Nullable ChunkSink sink;
    private final byte[] chunk;
    private int filled;
    private long length;
    private long crc;

    private PayloadOutput(@Nullable ChunkSink sink, int capacity) {
        this.sink = sink;
        this.chunk = new byte[capacity];
    }

    /** Only counts. RESP needs the length of a payload before its bytes, so each value is counted first. */
    static PayloadOutput counting() {
        return new PayloadOutput(null, 0);
    }

    static PayloadOutput to(ChunkSink sink, long length) {
        return new PayloadOutput(sink, (int) Math.min(CHUNK_BYTES, length));
    }

    long length() {
        return length;
    }

    void writeByte(int octet) throws InterruptedException, RetryLaterException {
        length++;
        if (sink != null) {
            makeSpace(1);
            chunk[filled++] = (byte) octet;
        }
    }

    void writeIntLE(int number) throws InterruptedException, RetryLaterException {
        for (int shift = 0; shift < 32; shift += 8) {
            writeByte(number >>> shift);
        }
    }

    void writeLongLE(long number) throws InterruptedException, RetryLaterException {
        writeIntLE((int) number);
        writeIntLE((int) (number >>> 32));
    }

    /** Writes a number in the RDB length encoding: 6 bits in one byte, 14 bits in two, or the marker 0x80 and 32 bits, high byte first. */
    void writeLength(long number) throws InterruptedException, RetryLaterException {
        if (number < 0 || number >= 1L << 32) {
            writeWideLength(number);
        } else if (number < 64) {
            writeByte((int) number);
        } else if (number < 1 << 14) {
            writeByte(0x40 | (int) (number >> 8));
            writeByte((int) number);
        } else {
            writeByte(0x80);
            for (int shift = 24; shift >= 0; shift -= 8) {
                writeByte((int) (number >>> shift));
            }
        }
    }

    /** Writes a number in the nine-byte form of the RDB length encoding, even if it is small. */
    void writeWideLength(long number) throws InterruptedException, RetryLaterException {
        writeByte(0x81);
        writeLongLE(Long.reverseBytes(number));
    }

    void writeBytes(byte[] data) throws InterruptedException, RetryLaterException {
        writeBytes(data, data.length);
    }

    void writeBytes(byte[] data, int count) throws InterruptedException, RetryLaterException {
        length += count;
        int at = 0;
        while (sink != null && at < count) {
            int copied = makeSpace(count - at);
            System.arraycopy(data, at, chunk, filled, copied);
            filled += copied;
            at += copied;
        }
    }

    void writeZeros(long count) throws InterruptedException, RetryLaterException {
        length += count;
        long left = count;
        while (sink != null && left > 0) {
            int copied = makeSpace(left);
            Arrays.fill(chunk, filled, filled + copied, (byte) 0);
            filled += copied;
            left -= copied;
        }
    }

    void copy(SnapshotBytes source, long from, long to) throws IOException, InterruptedException, RetryLaterException {
        length += to - from;
        long at = from;
        while (sink != null && at < to) {
            int copied = makeSpace(to - at);
            source.readFully(at, ByteBuffer.wrap(chunk, filled, copied));
            filled += copied;
            at += copied;
        }
    }

    /** Writes the version and the checksum, and flushes. */
    void finish(int version) throws InterruptedException, RetryLaterException {
        writeByte(version);
        writeByte(version >>> 8);
        writeLongLE(Crc64.update(crc, chunk, 0, filled));
        flush();
    }

    /** Flushes the chunk if it is full, and returns how many of the wanted bytes now fit. */
    private int makeSpace(long wanted) throws InterruptedException, RetryLaterException {
        if (filled == chunk.length) {
            flush();
        }
        return (int) Math.min(wanted, chunk.length - filled);
    }

    private void flush() throws InterruptedException, RetryLaterException {
        if (sink != null) {
            crc = Crc64.update(crc, chunk, 0, filled);
            sink.accept(chunk, filled);
            filled = 0;
        }
    }
}
