package dev.lockstep.format.internal.key;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** SipHash-2-4 with 128 bits: a keyed hash, whose collisions cannot be constructed without the key. Not thread-safe. */
public final class SipHash {

    private final long key0;
    private final long key1;

    private long v0;
    private long v1;
    private long v2;
    private long v3;
    private long tail;
    private int tailBytes;
    private long length;
    private long high;
    private long low;

    public SipHash(long key0, long key1) {
        this.key0 = key0;
        this.key1 = key1;
        reset();
    }

    public void reset() {
        v0 = key0 ^ 0x736f6d6570736575L;
        v1 = key1 ^ 0x646f72616e646f6dL ^ 0xee;
        v2 = key0 ^ 0x6c7967656e657261L;
        v3 = key1 ^ 0x7465646279746573L;
        tail = 0;
        tailBytes = 0;
        length = 0;
    }

    /** Hashes eight bytes, the lowest first. */
    public void add(long word) {
        length += 8;
        if (tailBytes == 0) {
            compress(word);
            return;
        }
        int shift = 8 * tailBytes;
        compress(tail | word << shift);
        tail = word >>> (64 - shift);
    }

    /** Hashes the remaining bytes of a buffer, without changing its position. */
    public void add(ByteBuffer bytes) {
        boolean reversed = bytes.order() == ByteOrder.BIG_ENDIAN;
        int index = bytes.position();
        int end = bytes.limit();
        for (; end - index >= 8; index += 8) {
            long word = bytes.getLong(index);
            add(reversed ? Long.reverseBytes(word) : word);
        }
        for (; index < end; index++) {
            add(bytes.get(index));
        }
    }

    private void add(byte next) {
        length++;
        tail |= (next & 0xffL) << (8 * tailBytes);
        if (++tailBytes == 8) {
            compress(tail);
            tail = 0;
            tailBytes = 0;
        }
    }

    /** Completes the hash, for {@link #high} and {@link #low}. */
    public void finish() {
        compress(tail | length << 56);
        v2 ^= 0xee;
        rounds(4);
        low = v0 ^ v1 ^ v2 ^ v3;
        v1 ^= 0xdd;
        rounds(4);
        high = v0 ^ v1 ^ v2 ^ v3;
    }

    /** Starts anew, and completes the hash of a key. */
    public void hashKey(int database, ByteBuffer name) {
        reset();
        add(database);
        add(name);
        finish();
    }

    /** The last eight bytes of the hash. */
    public long high() {
        return high;
    }

    /** The first eight bytes of the hash. */
    public long low() {
        return low;
    }

    private void compress(long word) {
        v3 ^= word;
        rounds(2);
        v0 ^= word;
    }

    private void rounds(int count) {
        for (int i = 0; i < count; i++) {
            v0 += v1;
            v2 += v3;
            v1 = Long.rotateLeft(v1, 13) ^ v0;
            v3 = Long.rotateLeft(v3, 16) ^ v2;
            v0 = Long.rotateLeft(v0, 32);
            v2 += v1;
            v0 += v3;
            v1 = Long.rotateLeft(v1, 17) ^ v2;
            v3 = Long.rotateLeft(v3, 21) ^ v0;
            v2 = Long.rotateLeft(v2, 32);
        }
    }
}
