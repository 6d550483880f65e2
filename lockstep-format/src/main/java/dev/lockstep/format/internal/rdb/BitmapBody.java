package dev.lockstep.format.internal.rdb;

import dev.lockstep.format.internal.failure.RetryLaterException;
import java.io.IOException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;

/**
 * Converts a compressed bitmap of Redis 8.12 into the RESTORE payload of a string with the same bits. Holds only the compressed bytes in
 * memory.
 */
final class BitmapBody implements PayloadBody {
    /* The input is a 64-bit Roaring bitmap in its portable format: a count, followed by that many buckets. A bucket holds the bit offsets
     * that share their high 32 bits. It has those bits, a cookie that says whether runs are used, a flag per container if so, a header per
     * container, and the containers. A container covers 65,536 offsets: as a list of them, as a plain bitmap, or as runs of set bits. */

    private static final int COOKIE_WITHOUT_RUNS = 12_346;
    private static final int COOKIE_WITH_RUNS = 12_347;
    private static final int MIN_CONTAINERS_WITH_OFFSET_HEADER = 4;
    private static final int MAX_ARRAY_CARDINALITY = 4096;
    private static final int CONTAINER_BYTES = 8192;
    private static final byte[] ZEROS = new byte[CONTAINER_BYTES];

    private final long stringLength;
    private final long length;
    private final LazyString compressed;

    BitmapBody(StoredValue value) throws IOException, InterruptedException, RetryLaterException {
        RdbWindow window = value.open();
        this.stringLength = window.readCount();
        this.compressed = LazyString.read(window, value.bytes());
        PayloadOutput header = PayloadOutput.counting();
        header.writeLength(stringLength);
        this.length = header.length() + Math.min(stringLength, Long.MAX_VALUE / 2); // a corrupt length cannot overflow
        // A dry run that only counts bytes, so that corruption is found before any part of the payload is sent.
        writeContainers(PayloadOutput.counting());
    }

    @Override
    public long length() {
        return length;
    }

    @Override
    public void writeTo(PayloadOutput out) throws IOException, InterruptedException, RetryLaterException {
        out.writeLength(stringLength);
        out.writeZeros(stringLength - writeContainers(out));
    }

    /** Writes the string up to the end of the last container, and returns how many bytes those were. */
    private long writeContainers(PayloadOutput out) throws IOException, InterruptedException, RetryLaterException {
        ByteBuffer in = ByteBuffer.wrap(compressed.bytes()).order(ByteOrder.LITTLE_ENDIAN);
        long start = out.length();
        try {
            for (long buckets = in.getLong(); buckets > 0; buckets--) {
                writeBucket(in, out, start);
            }
        } catch (BufferUnderflowException e) {
            throw corruptBitmap();
        }
        if (in.hasRemaining()) {
            throw corruptBitmap();
        }
        return out.length() - start;
    }

    private void writeBucket(ByteBuffer in, PayloadOutput out, long start)
            throws InterruptedException, RetryLaterException {
        long high = Integer.toUnsignedLong(in.getInt());
        int cookie = in.getInt();
        boolean withRuns = (cookie & 0xffff) == COOKIE_WITH_RUNS;
        if (!withRuns && cookie != COOKIE_WITHOUT_RUNS) {
            throw corruptBitmap();
        }
        // The number of containers is part of the cookie if there are runs, and otherwise follows it.
        int count = withRuns ? (cookie >>> 16) + 1 : in.getInt();
        if (count < 0 || count > 1 << 16) {
            throw corruptBitmap();
        }
        ByteBuffer runFlags = readBytes(in, withRuns ? Math.ceilDiv(count, 8) : 0);
        ByteBuffer containerHeaders = readBytes(in, 4 * count);
        // Skip the header of container offsets, if there is one.
        readBytes(in, !withRuns || count >= MIN_CONTAINERS_WITH_OFFSET_HEADER ? 4 * count : 0);
        byte[] bits = new byte[CONTAINER_BYTES];
        for (int i = 0; i < count; i++) {
            // Each container header has two 16-bit numbers: bits 16 to 31 of its offsets, and its cardinality minus 1.
            long firstByte = (high << 16 | containerHeaders.getChar()) * CONTAINER_BYTES;
            boolean isRuns = withRuns && (runFlags.get(i / 8) >> (i % 8) & 1) == 1;
            decodeContainer(in, isRuns, containerHeaders.getChar() + 1, bits);
            long gap = firstByte - (out.length() - start);
            int used = (int) Math.min(CONTAINER_BYTES, stringLength - Math.min(stringLength, firstByte));
            // Containers must be in order, and must set no bit beyond the end of the string.
            if (gap < 0 || used == 0 || !Arrays.equals(bits, used, bits.length, ZEROS, used, bits.length)) {
                throw corruptBitmap();
            }
            out.writeZeros(gap);
            out.writeBytes(bits, used);
        }
    }

    /** In a string the lowest offset is the highest bit of its byte; in Roaring it is the lowest. */
    private static void decodeContainer(ByteBuffer in, boolean runs, int cardinality, byte[] bits) {
        Arrays.fill(bits, (byte) 0);
        if (runs) {
            for (int left = in.getChar(); left > 0; left--) {
                int from = in.getChar();
                setBits(bits, from, from + in.getChar());
            }
        } else if (cardinality <= MAX_ARRAY_CARDINALITY) {
            for (int left = cardinality; left > 0; left--) {
                int offset = in.getChar();
                setBits(bits, offset, offset);
            }
        } else {
            for (int i = 0; i < bits.length; i++) {
                bits[i] = (byte) (Integer.reverse(in.get()) >>> 24);
            }
        }
    }

    private static void setBits(byte[] bits, int first, int last) {
        if (last >= 8 * bits.length) {
            throw corruptBitmap();
        }
        for (int offset = first; offset <= last; offset++) {
            bits[offset / 8] = (byte) (bits[offset / 8] | 0x80 >> (offset % 8));
        }
    }

    private static ByteBuffer readBytes(ByteBuffer in, int count) {
        byte[] taken = new byte[count];
        in.get(taken);
        return ByteBuffer.wrap(taken).order(ByteOrder.LITTLE_ENDIAN);
    }

    private static RdbDamageException corruptBitmap() {
        return new RdbDamageException(
                "a bitmap is not in the portable Roaring format, or has bits set beyond its length");
    }
}
