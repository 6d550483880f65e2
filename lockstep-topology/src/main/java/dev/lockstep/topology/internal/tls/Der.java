package dev.lockstep.topology.internal.tls;

import java.io.ByteArrayOutputStream;
import java.util.Arrays;

/** Reads and writes DER, as far as converting a private key to PKCS#8 needs it. Reads element by element. */
final class Der {

    static final int INTEGER = 0x02;
    static final int OCTETS = 0x04;
    static final int SEQUENCE = 0x30;
    /** The tag [0] of an optional field. */
    static final int FIRST_OPTION = 0xA0;

    private final byte[] bytes;
    private int at;

    Der(byte[] bytes) {
        this.bytes = bytes;
    }

    boolean hasMore() {
        return at < bytes.length;
    }

    /** The tag of the next element. */
    int tag() {
        return bytes[at] & 0xFF;
    }

    /** Reads the next element and returns its content. */
    byte[] next() {
        int length = bytes[at + 1] & 0xFF;
        int start = at + 2;
        if (length > 0x7F) {
            int digits = length & 0x7F;
            length = 0;
            for (int i = 0; i < digits; i++) {
                length = (length << 8) | (bytes[start++] & 0xFF);
            }
        }
        if (length < 0 || length > bytes.length - start) {
            throw new IndexOutOfBoundsException("an element is longer than what it is in");
        }
        at = start + length;
        return Arrays.copyOfRange(bytes, start, at);
    }

    /** An element with these parts in it. */
    static byte[] element(int tag, byte[]... parts) {
        int length = Arrays.stream(parts).mapToInt(part -> part.length).sum();
        ByteArrayOutputStream out = new ByteArrayOutputStream(length + 6);
        out.write(tag);
        if (length > 0x7F) {
            int digits = (Integer.SIZE - Integer.numberOfLeadingZeros(length) + 7) / 8;
            out.write(0x80 | digits);
            for (int i = digits - 1; i >= 0; i--) {
                out.write(length >> (8 * i));
            }
        } else {
            out.write(length);
        }
        for (byte[] part : parts) {
            out.writeBytes(part);
        }
        return out.toByteArray();
    }
}
