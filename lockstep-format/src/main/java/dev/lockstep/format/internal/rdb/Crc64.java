package dev.lockstep.format.internal.rdb;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** The checksum of snapshots and payloads: CRC-64 with the polynomial of Jones, reflected, as Redis computes it. */
final class Crc64 {

    /* Slicing-by-16: each of 16 byte positions has its own table of that byte's contribution to the remainder. So the 16
     * look-ups do not depend on each other, as they would byte by byte. */
    private static final long POLYNOMIAL = 0x95ac9329ac4bc9b5L;

    private static final VarHandle LONG = MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);
    private static final long[] TABLES = tables();

    private Crc64() {}

    private static long[] tables() {
        long[] tables = new long[16 * 256];
        for (int i = 0; i < 256; i++) {
            long crc = i;
            for (int bit = 0; bit < 8; bit++) {
                crc = (crc & 1) != 0 ? crc >>> 1 ^ POLYNOMIAL : crc >>> 1;
            }
            tables[i] = crc;
        }
        for (int i = 256; i < tables.length; i++) {
            long before = tables[i - 256];
            tables[i] = before >>> 8 ^ tables[(int) before & 0xff];
        }
        return tables;
    }

    /** Extends a checksum, which is 0 at the start, by one byte. */
    static long update(long crc, int octet) {
        return crc >>> 8 ^ TABLES[(int) (crc ^ octet) & 0xff];
    }

    static long update(long crc, byte[] data, int from, int length) {
        int at = from;
        int end = from + length;
        for (; end - at >= 16; at += 16) {
            crc = contributionOfEight(crc ^ (long) LONG.get(data, at), 8)
                    ^ contributionOfEight((long) LONG.get(data, at + 8), 0);
        }
        if (end - at >= 8) {
            crc = contributionOfEight(crc ^ (long) LONG.get(data, at), 0);
            at += 8;
        }
        for (; at < end; at++) {
            crc = update(crc, data[at]);
        }
        return crc;
    }

    /** Extends a checksum by the remaining bytes of a buffer, without changing its position. */
    static long update(long crc, ByteBuffer data) {
        if (data.hasArray()) {
            return update(crc, data.array(), data.arrayOffset() + data.position(), data.remaining());
        }
        ByteBuffer words = data.duplicate().order(ByteOrder.LITTLE_ENDIAN);
        while (words.remaining() >= 8) {
            crc = contributionOfEight(crc ^ words.getLong(), 0);
        }
        while (words.hasRemaining()) {
            crc = update(crc, words.get());
        }
        return crc;
    }

    /** What eight bytes contribute to the remainder, if so many more bytes follow them in their slice. */
    private static long contributionOfEight(long word, int bytesAfter) {
        return contributionOfFour((int) word, bytesAfter + 4) ^ contributionOfFour((int) (word >>> 32), bytesAfter);
    }

    private static long contributionOfFour(int word, int bytesAfter) {
        int table = 256 * bytesAfter;
        return TABLES[table + 3 * 256 + (word & 0xff)]
                ^ TABLES[table + 2 * 256 + (word >>> 8 & 0xff)]
                ^ TABLES[table + 256 + (word >>> 16 & 0xff)]
                ^ TABLES[table + (word >>> 24)];
    }
}
