package dev.lockstep.format.internal.rdb;

import dev.lockstep.topology.internal.KeySlot;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/**
 * A reusable holder for one decoded string of an RDB snapshot, which stores strings raw, as integers or LZF-compressed. The content is
 * valid only until the snapshot's reader advances. Not thread-safe.
 */
public final class RdbString {
    /* The first byte says how a string is stored. 0xc0 to 0xc2: a little-endian integer of 1, 2 or 4 bytes. 0xc3: the compressed length,
     * the plain length, and LZF data. Otherwise it begins a length, which the raw bytes follow. A length has 1 byte if its top bits are
     * 00, 2 bytes for 01, and 4 or 8 more bytes after 0x80 or 0x81. The content points into the caller's buffer, or else into scratch. */

    static final int FIRST_INTEGER = 0xc0;
    static final int COMPRESSED = 0xc3;
    /** The most characters of a 32-bit number, with its sign. */
    private static final int MAX_INT_DIGITS = 11;

    private byte[] scratch = new byte[128];
    private byte[] data = scratch;
    private int from;
    private int length;

    /** A string of these bytes, which must not be changed. */
    public static RdbString of(byte[] bytes) {
        RdbString string = new RdbString();
        string.data = bytes;
        string.length = bytes.length;
        return string;
    }

    /** The array that holds the bytes. It must not be changed. */
    public byte[] data() {
        return data;
    }

    public int from() {
        return from;
    }

    public int length() {
        return length;
    }

    public byte[] copy() {
        return Arrays.copyOfRange(data, from, from + length);
    }

    public ByteBuffer view() {
        return ByteBuffer.wrap(data, from, length);
    }

    /** The cluster slot of the key with this name. */
    public int slot() {
        return KeySlot.of(data, from, length);
    }

    public String text() {
        return new String(data, from, length, StandardCharsets.UTF_8);
    }

    /**
     * Reads a string that is complete in a buffer. Raw bytes are not copied.
     *
     * @return false if it has more than {@code maxBytes} bytes; it is then empty
     * @throws RdbDamageException if it does not decompress to its announced length
     */
    boolean read(byte[] buffer, int offset, int end, int maxBytes) {
        int first = buffer[offset] & 0xff;
        if (first == COMPRESSED) {
            return decompress(buffer, offset + 1, end, maxBytes);
        }
        if (first > COMPRESSED) {
            throw new IllegalArgumentException("Invalid RDB string encoding: first byte is " + first);
        }
        if (first >= FIRST_INTEGER) {
            decodeInteger(buffer, offset + 1, end);
        } else {
            data = buffer;
            from = offset + lengthFieldBytes(first);
            length = end - from;
        }
        if (length > maxBytes) {
            length = 0;
            return false;
        }
        return true;
    }

    /** As {@code read}, but copies raw bytes, so that the caller may reuse the buffer. */
    @SuppressWarnings("ReferenceEquality")
    boolean readCopy(byte[] buffer, int offset, int end, int maxBytes) {
        if (!read(buffer, offset, end, maxBytes)) {
            return false;
        }
        if (data != scratch) {
            byte[] original = data;
            int start = from;
            switchToScratch(length);
            System.arraycopy(original, start, scratch, 0, length);
        }
        return true;
    }

    private void decodeInteger(byte[] buffer, int offset, int end) {
        long number = buffer[end - 1];
        for (int i = end - 2; i >= offset; i--) {
            number = number * 256 + Byte.toUnsignedInt(buffer[i]);
        }
        switchToScratch(MAX_INT_DIGITS);
        int to = MAX_INT_DIGITS; // the digits are written backwards, at least one
        for (long rest = Math.abs(number); rest > 0 || to == MAX_INT_DIGITS; rest /= 10) {
            scratch[--to] = (byte) ('0' + rest % 10);
        }
        if (number < 0) {
            scratch[--to] = '-';
        }
        from = to;
        length = MAX_INT_DIGITS - to;
    }

    private boolean decompress(byte[] buffer, int offset, int end, int maxBytes) {
        int lengthAt = offset + lengthFieldBytes(buffer[offset] & 0xff);
        long plainLength = decodeLength(buffer, lengthAt);
        if (plainLength < 0 || plainLength > maxBytes) {
            length = 0;
            return false;
        }
        int start = lengthAt + lengthFieldBytes(buffer[lengthAt] & 0xff);
        if (plainLength <= Lzf.MAX_COMPRESSION_RATIO * (end - start)) {
            switchToScratch((int) plainLength);
            length = (int) plainLength;
            if (Lzf.decompress(buffer, start, end, scratch, length)) {
                return true;
            }
        }
        length = 0;
        throw Lzf.damage(plainLength);
    }

    private void switchToScratch(int bytes) {
        if (scratch.length < bytes) {
            scratch = new byte[Math.max(bytes, 2 * scratch.length)];
        }
        data = scratch;
        from = 0;
    }

    /** Returns the uncompressed length that an encoded string's header states; 0 if the string is stored as an integer. */
    static long announcedLength(byte[] header) {
        int first = header[0] & 0xff;
        if (first == COMPRESSED) {
            return decodeLength(header, 1 + lengthFieldBytes(header[1] & 0xff));
        }
        return first >= FIRST_INTEGER ? 0 : decodeLength(header, 0);
    }

    private static int lengthFieldBytes(int first) {
        return switch (first >>> 6) {
            case 0 -> 1;
            case 1 -> 2;
            default -> first == 0x80 ? 5 : 9;
        };
    }

    private static long decodeLength(byte[] buffer, int offset) {
        int first = buffer[offset] & 0xff;
        return switch (lengthFieldBytes(first)) {
            case 1 -> first;
            case 2 -> (first & 0x3f) * 256L + Byte.toUnsignedInt(buffer[offset + 1]);
            case 5 -> ByteBuffer.wrap(buffer).getInt(offset + 1) & 0xffff_ffffL;
            default -> ByteBuffer.wrap(buffer).getLong(offset + 1);
        };
    }
}
