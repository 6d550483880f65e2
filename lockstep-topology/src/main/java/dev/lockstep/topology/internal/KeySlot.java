package dev.lockstep.topology.internal;

import io.lettuce.core.codec.CRC16;
import java.nio.ByteBuffer;

/**
 * The slot of a key in a Redis Cluster: CRC16 of the key, or of its hash tag.
 *
 * <p>Lettuce's {@code SlotHash} gives a wrong slot for a key that does not begin at the start of its array.
 */
public final class KeySlot {

    public static final int COUNT = 16384;

    private KeySlot() {}

    public static int of(byte[] key) {
        return of(key, 0, key.length);
    }

    /** The buffer must have an accessible array. */
    public static int of(ByteBuffer key) {
        return of(key.array(), key.arrayOffset() + key.position(), key.remaining());
    }

    public static int of(byte[] data, int from, int length) {
        int end = from + length;
        int open = indexOf(data, from, end, '{');
        int close = open < 0 ? -1 : indexOf(data, open + 1, end, '}');
        int crc = close > open + 1 ? CRC16.crc16(data, open + 1, close - open - 1) : CRC16.crc16(data, from, length);
        return crc % COUNT;
    }

    private static int indexOf(byte[] data, int from, int end, char wanted) {
        for (int i = from; i < end; i++) {
            if (data[i] == wanted) {
                return i;
            }
        }
        return -1;
    }
}
