package dev.lockstep.format.internal.rdb;

import dev.lockstep.topology.internal.Plural;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/** A cursor over the entries of a listpack, a ziplist or an intset in memory. Integers are returned as decimal text. Not thread-safe. */
abstract class PackedCursor {

    private static final int END = 255;

    private final byte[] data;
    private final String description;
    private int position;

    private PackedCursor(byte[] data, String description) {
        this.data = data;
        this.description = description;
    }

    static PackedCursor listpack(byte[] data) {
        return new Listpack(data);
    }

    static PackedCursor ziplist(byte[] data) {
        return new Ziplist(data);
    }

    static PackedCursor intset(byte[] data) {
        return new Intset(data);
    }

    /** @throws RdbDamageException if there is no further entry, or it is corrupt */
    abstract byte[] next();

    boolean hasNext() {
        if (position >= data.length) {
            throw corruption();
        }
        boolean ends = Byte.toUnsignedInt(data[position]) == END;
        if (ends && position != data.length - 1) {
            throw corruption();
        }
        return !ends;
    }

    final long nextNumber() {
        try {
            return Long.parseLong(new String(next(), StandardCharsets.US_ASCII));
        } catch (NumberFormatException e) {
            throw corruption();
        }
    }

    final int remaining() {
        return data.length - position;
    }

    final int readUnsignedByte() {
        skip(1);
        return Byte.toUnsignedInt(data[position - 1]);
    }

    final void skip(long bytes) {
        if (bytes < 0 || bytes > remaining()) {
            throw corruption();
        }
        position += (int) bytes;
    }

    final long readLittleEndian(int bytes) {
        long number = 0;
        for (int shift = 0; shift < 8 * bytes; shift += 8) {
            number |= (long) readUnsignedByte() << shift;
        }
        return number;
    }

    final long readSignedLittleEndian(int bytes) {
        int unused = 64 - 8 * bytes;
        return readLittleEndian(bytes) << unused >> unused;
    }

    final byte[] readBytes(long length) {
        int from = position;
        skip(length);
        return Arrays.copyOfRange(data, from, position);
    }

    static byte[] toDecimal(long number) {
        return Long.toString(number).getBytes(StandardCharsets.US_ASCII);
    }

    final RdbDamageException corruption() {
        return new RdbDamageException(description + " of " + Plural.of(data.length, "byte") + " is malformed");
    }

    /**
     * The layout is: total size (4 bytes), entry count (2 bytes), the entries, and the byte 255. Each entry ends with its backlen: its own
     * length, for backward traversal.
     */
    private static final class Listpack extends PackedCursor {
        Listpack(byte[] data) {
            super(data, "a listpack");
            skip(6);
        }

        @Override
        byte[] next() {
            int before = remaining();
            byte[] entry = entry(readUnsignedByte());
            int length = before - remaining();
            skip(BacklenForm.storedBytes(length, readUnsignedByte()) - 1);
            return entry;
        }

        /** Decodes an entry up to its backlen. Its first byte says which kind of integer or string it is. */
        private byte[] entry(int first) {
            long bytes = ListpackEntry.contentBytes(first, readLittleEndian(ListpackEntry.lengthFieldBytes(first)));
            if (bytes < 0) {
                throw corruption();
            } else if (first < 0x80) {
                return toDecimal(first); // a 7-bit integer
            } else if (first >= 0xc0 && first < 0xe0) {
                return toDecimal(((first & 0x1f) * 256 + readUnsignedByte()) << 19 >> 19); // a signed 13-bit integer
            }
            boolean isWideInteger = first > 0xf0;
            return isWideInteger ? toDecimal(readSignedLittleEndian((int) bytes)) : readBytes(bytes);
        }
    }

    /** The encoding of servers before 7.0. Its header has 10 bytes, and an entry begins with the length of the previous one. */
    private static final class Ziplist extends PackedCursor {
        Ziplist(byte[] data) {
            super(data, "a ziplist");
            skip(10);
        }

        @Override
        byte[] next() {
            // Skip the previous entry's length: one byte, or 254 followed by four bytes.
            skip(readUnsignedByte() == 254 ? 4 : 0);
            int first = readUnsignedByte();
            // The first byte is the encoding: a string with a 6-bit or 14-bit length, an immediate integer from 0 to
            // 12, or one of the wider forms below.
            if (first < 0x40) {
                return readBytes(first);
            } else if (first < 0x80) {
                return readBytes((first & 0x3f) * 256L + readUnsignedByte());
            } else if (first > 0xf0 && first < 0xfe) {
                return toDecimal(first - 0xf1);
            }
            return switch (first) {
                case 0x80 -> readBytes(Integer.reverseBytes((int) readSignedLittleEndian(4))); // big-endian length
                case 0xfe -> toDecimal(readSignedLittleEndian(1));
                case 0xc0 -> toDecimal(readSignedLittleEndian(2));
                case 0xf0 -> toDecimal(readSignedLittleEndian(3));
                case 0xd0 -> toDecimal(readSignedLittleEndian(4));
                case 0xe0 -> toDecimal(readSignedLittleEndian(8));
                default -> throw corruption();
            };
        }
    }

    /** The layout is: bytes per integer (4 bytes), count (4 bytes), and the integers. */
    private static final class Intset extends PackedCursor {
        private final int width;

        Intset(byte[] data) {
            super(data, "an intset");
            width = (int) readSignedLittleEndian(4);
            skip(4);
            if (width != 2 && width != 4 && width != 8) {
                throw corruption();
            }
        }

        @Override
        boolean hasNext() {
            return remaining() > 0;
        }

        @Override
        byte[] next() {
            return toDecimal(readSignedLittleEndian(width));
        }
    }
}
