package dev.lockstep.sync.internal.command;

import io.netty.buffer.ByteBuf;
import java.util.Arrays;

/**
 * Collects small requests on the heap, to be written to a buffer in one piece. Each write to a {@link ByteBuf} costs several checks and
 * calls, which is too much for the single bytes of every key. Confined to one thread.
 */
public final class RespBytes {

    /** From this size on, a piece is better written to the buffer directly. */
    public static final int PIECE = 16 << 10;

    /** A sign, 19 digits and a line end. */
    private static final int LONGEST_HEADER = 22;

    private byte[] data = new byte[256];
    private int length;

    public int length() {
        return length;
    }

    /** As {@link Resp#header}, for a number that is not negative. */
    public void header(char sign, long number) {
        reserve(LONGEST_HEADER);
        data[length++] = (byte) sign;
        decimal(number);
        end();
    }

    public void bulk(byte[] word, int from, int size) {
        header('$', size);
        add(word, from, size);
        end();
    }

    /** One bulk string of a beginning and a number that is not negative. */
    public void bulk(byte[] beginning, long number) {
        header('$', beginning.length + (long) Resp.digits(number));
        add(beginning);
        reserve(LONGEST_HEADER);
        decimal(number);
        end();
    }

    public void add(byte[] bytes) {
        add(bytes, 0, bytes.length);
    }

    /** Adds the bytes of another collection, and clears that. */
    public void take(RespBytes other) {
        add(other.data, 0, other.length);
        other.length = 0;
    }

    private void add(byte[] bytes, int from, int size) {
        reserve(size);
        System.arraycopy(bytes, from, data, length, size);
        length += size;
    }

    /** Adds so many bytes, which the caller writes to {@link #array} from the returned index on. */
    public int claim(int size) {
        reserve(size);
        length += size;
        return length - size;
    }

    /** Valid until more is added. */
    public byte[] array() {
        return data;
    }

    private void decimal(long number) {
        length += Resp.digits(number);
        int at = length;
        long large = number;
        for (; large > Integer.MAX_VALUE; large /= 10) {
            data[--at] = (byte) ('0' + large % 10);
        }
        int rest = (int) large; // the quick compiler divides a long by a call
        do {
            data[--at] = (byte) ('0' + rest % 10);
            rest /= 10;
        } while (rest > 0);
    }

    private void end() {
        reserve(2);
        data[length++] = '\r';
        data[length++] = '\n';
    }

    private void reserve(int size) {
        if (size > data.length - length) {
            data = Arrays.copyOf(data, Math.max(length + size, 2 * data.length));
        }
    }

    /** Appends all to the buffer, and clears it here. */
    public void moveTo(ByteBuf out) {
        out.writeBytes(data, 0, length);
        length = 0;
    }
}
