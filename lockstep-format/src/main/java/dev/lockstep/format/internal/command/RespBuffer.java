package dev.lockstep.format.internal.command;

import io.netty.buffer.ByteBuf;
import java.util.Arrays;

/**
 * A heap buffer in which small RESP requests are encoded before one bulk write to a {@link ByteBuf}. Each {@code ByteBuf} write costs
 * several checks and calls, which is too slow for single bytes. Confined to one thread.
 */
public final class RespBuffer {

    /** Data of at least this size should be written to the {@code ByteBuf} directly. */
    public static final int DIRECT_WRITE_BYTES = 16 << 10;

    /** A type byte, 19 digits and CRLF. */
    private static final int MAX_HEADER_BYTES = 22;

    private static final int CRLF_BYTES = 2;

    private byte[] data;
    private int length;

    public RespBuffer() {
        this(256);
    }

    public RespBuffer(int initialCapacity) {
        data = new byte[initialCapacity];
    }

    public int length() {
        return length;
    }

    /** Writes a header line such as {@code $5} or {@code *3}. The number must not be negative. */
    public void writeHeader(char typeByte, long number) {
        ensureWritable(MAX_HEADER_BYTES);
        length = putHeader(length, typeByte, number);
    }

    public void writeBulk(byte[] value, int from, int size) {
        ensureWritable(MAX_HEADER_BYTES + size + CRLF_BYTES);
        int start = putHeader(length, '$', size);
        System.arraycopy(value, from, data, start, size);
        length = putCrlf(start + size);
    }

    /** Writes one bulk string consisting of a prefix and a non-negative number. */
    public void writeBulk(byte[] prefix, long number) {
        writeHeader('$', prefix.length + (long) Resp.digitCount(number));
        writeBytes(prefix);
        ensureWritable(MAX_HEADER_BYTES);
        length = putCrlf(putDecimal(length, number));
    }

    public void writeBytes(byte[] bytes) {
        writeBytes(bytes, 0, bytes.length);
    }

    /** Appends the content of another buffer, and clears that buffer. */
    public void drainFrom(RespBuffer other) {
        writeBytes(other.data, 0, other.length);
        other.length = 0;
    }

    private void writeBytes(byte[] bytes, int from, int size) {
        ensureWritable(size);
        System.arraycopy(bytes, from, data, length, size);
        length += size;
    }

    /** Reserves {@code size} bytes at the end, and returns their start. The caller fills them in {@link #array}. */
    public int claim(int size) {
        ensureWritable(size);
        length += size;
        return length - size;
    }

    /** Valid until more is added. */
    public byte[] array() {
        return data;
    }

    // The put methods need room in the array, and return the index after what they have written.

    private int putHeader(int index, char typeByte, long number) {
        data[index] = (byte) typeByte;
        if (number < 10) {
            data[index + 1] = (byte) ('0' + number);
            return putCrlf(index + 2);
        }
        return putCrlf(putDecimal(index + 1, number));
    }

    private int putDecimal(int start, long number) {
        int end = start + Resp.digitCount(number);
        int index = end;
        long large = number;
        for (; large > Integer.MAX_VALUE; large /= 10) {
            data[--index] = (byte) ('0' + large % 10);
        }
        int rest = (int) large; // faster as an int: the C1 compiler divides longs through a runtime call
        do {
            data[--index] = (byte) ('0' + rest % 10);
            rest /= 10;
        } while (rest > 0);
        return end;
    }

    private int putCrlf(int index) {
        data[index] = '\r';
        data[index + 1] = '\n';
        return index + CRLF_BYTES;
    }

    private void ensureWritable(int size) {
        if (size > data.length - length) {
            data = Arrays.copyOf(data, Math.max(length + size, 2 * data.length));
        }
    }

    /** Appends the content to {@code out}, and clears this buffer. */
    public void drainTo(ByteBuf out) {
        out.writeBytes(data, 0, length);
        length = 0;
    }
}
