package dev.lockstep.topology.internal.tls;

import java.io.ByteArrayOutputStream;
import java.util.Arrays;

/** Reads and writes DER, as far as converting a private key to PKCS#8 needs it. Reads element by element. */
final class Der {

    static final int INTEGER = 0x02;
    static final int OCTET_STRING = 0x04;
    static final int SEQUENCE = 0x30;
    /** The tag [0] of an optional field. */
    static final int CONTEXT_TAG_0 = 0xA0;

    private final byte[] bytes;
    private int position;

    Der(byte[] bytes) {
        this.bytes = bytes;
    }

    boolean hasMore() {
        return position < bytes.length;
    }

    /** The tag of the next element. */
    int tag() {
        return bytes[position] & 0xFF;
    }

    /** Reads the next element and returns its content. */
    byte[] next() {
        int length = bytes[position + 1] & 0xFF;
        int start = position + 2;
        // Long form: the low seven bits give the number of length bytes that follow.
        if (length > 0x7F) {
            int lengthBytes = length & 0x7F;
            length = 0;
            for (int i = 0; i < lengthBytes; i++) {
                length = (length << 8) | (bytes[start++] & 0xFF);
            }
        }
        if (length < 0 || length > bytes.length - start) {
            throw new IndexOutOfBoundsException("DER element is longer than its enclosing element");
        }
        position = start + length;
        return Arrays.copyOfRange(bytes, start, position);
    }

    /** Encodes an element whose content is the concatenation of the parts. */
    static byte[] element(int tag, byte[]... parts) {
        int length = Arrays.stream(parts).mapToInt(part -> part.length).sum();
        ByteArrayOutputStream out = new ByteArrayOutputStream(length + 6);
        out.write(tag);
        if (length > 0x7F) {
            int lengthBytes = (Integer.SIZE - Integer.numberOfLeadingZeros(length) + 7) / 8;
            out.write(0x80 | lengthBytes);
            for (int i = lengthBytes - 1; i >= 0; i--) {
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
