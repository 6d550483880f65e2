package dev.lockstep.sync.internal.rdb;

import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.io.IOException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;

/** A compressed bitmap of Redis 8.12, written as the string that has the same bits. Holds only the compressed bytes. */
final class BitmapBody implements Body {
    /* The portable form of a 64-bit Roaring bitmap: a count of buckets, and for each the high 32 bits of its offsets and a 32-bit
     * bitmap. That has containers for 65,536 offsets each: a list of offsets, all bits, or runs. */

    private static final int WITHOUT_RUNS = 12_346;
    private static final int WITH_RUNS = 12_347;
    private static final int FEWEST_WITH_PLACES = 4;
    private static final int MOST_LISTED = 4096;
    private static final int CONTAINER_BYTES = 8192;
    private static final byte[] ZEROS = new byte[CONTAINER_BYTES];

    private final long bytes;
    private final long length;
    private final Piece compressed;

    BitmapBody(StoredValue value) throws IOException, InterruptedException, RetryLaterException {
        RdbWindow window = value.open();
        this.bytes = window.count();
        this.compressed = Piece.read(window, value.bytes());
        PayloadOutput head = PayloadOutput.counting();
        head.number(bytes);
        this.length = head.length() + Math.min(bytes, Long.MAX_VALUE / 2);
        // Damage must show before a part of the payload has been sent.
        containers(PayloadOutput.counting());
    }

    @Override
    public long length() {
        return length;
    }

    @Override
    public void writeTo(PayloadOutput out) throws IOException, InterruptedException, RetryLaterException {
        out.number(bytes);
        out.zeros(bytes - containers(out));
    }

    /** Writes the string up to the end of the last container, and returns how many bytes those were. */
    private long containers(PayloadOutput out) throws IOException, InterruptedException, RetryLaterException {
        ByteBuffer in = ByteBuffer.wrap(compressed.bytes()).order(ByteOrder.LITTLE_ENDIAN);
        long start = out.length();
        try {
            for (long buckets = in.getLong(); buckets > 0; buckets--) {
                bucket(in, out, start);
            }
        } catch (BufferUnderflowException e) {
            throw damage();
        }
        if (in.hasRemaining()) {
            throw damage();
        }
        return out.length() - start;
    }

    private void bucket(ByteBuffer in, PayloadOutput out, long start) throws InterruptedException, RetryLaterException {
        long high = Integer.toUnsignedLong(in.getInt());
        int cookie = in.getInt();
        boolean withRuns = (cookie & 0xffff) == WITH_RUNS;
        int count = withRuns ? (cookie >>> 16) + 1 : cookie == WITHOUT_RUNS ? in.getInt() : -1;
        if (count < 0 || count > 1 << 16) {
            throw damage();
        }
        ByteBuffer isRuns = take(in, withRuns ? (count + 7) / 8 : 0);
        ByteBuffer heads = take(in, 4 * count);
        take(in, !withRuns || count >= FEWEST_WITH_PLACES ? 4 * count : 0);
        byte[] bits = new byte[CONTAINER_BYTES];
        for (int i = 0; i < count; i++) {
            long first = (high << 16 | heads.getChar()) * CONTAINER_BYTES;
            container(in, withRuns && (isRuns.get(i / 8) >> (i % 8) & 1) == 1, heads.getChar() + 1, bits);
            long gap = first - (out.length() - start);
            int used = (int) Math.min(CONTAINER_BYTES, bytes - Math.min(bytes, first));
            if (gap < 0 || used == 0 || !Arrays.equals(bits, used, bits.length, ZEROS, used, bits.length)) {
                throw damage();
            }
            out.zeros(gap);
            out.bytes(bits, used);
        }
    }

    /** In a string the lowest offset is the highest bit of its byte; in Roaring it is the lowest. */
    private static void container(ByteBuffer in, boolean runs, int offsets, byte[] bits) {
        Arrays.fill(bits, (byte) 0);
        if (runs) {
            for (int left = in.getChar(); left > 0; left--) {
                int from = in.getChar();
                set(bits, from, from + in.getChar());
            }
        } else if (offsets <= MOST_LISTED) {
            for (int left = offsets; left > 0; left--) {
                int offset = in.getChar();
                set(bits, offset, offset);
            }
        } else {
            for (int i = 0; i < bits.length; i++) {
                bits[i] = (byte) (Integer.reverse(in.get()) >>> 24);
            }
        }
    }

    private static void set(byte[] bits, int first, int last) {
        if (last >= 8 * bits.length) {
            throw damage();
        }
        for (int offset = first; offset <= last; offset++) {
            bits[offset / 8] = (byte) (bits[offset / 8] | 0x80 >> (offset % 8));
        }
    }

    private static ByteBuffer take(ByteBuffer in, int many) {
        byte[] taken = new byte[many];
        in.get(taken);
        return ByteBuffer.wrap(taken).order(ByteOrder.LITTLE_ENDIAN);
    }

    private static RdbDamageException damage() {
        return new RdbDamageException("a bitmap is not in the portable form of Roaring, or has bits beyond its length");
    }
}
