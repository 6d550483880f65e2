package dev.lockstep.format.internal.rdb;

/**
 * The size of a listpack's entry. An entry has a first byte with its encoding, perhaps a length field, its content, and a backlen.
 *
 * <p>In the order of their first bytes, the encodings are: a 7-bit integer, a string with a 6-bit length, a signed 13-bit integer, a string
 * with a 12-bit length, and then a string with a 32-bit length and wider integers.
 */
final class ListpackEntry {

    private ListpackEntry() {}

    /** The size of the little-endian length field that follows this first byte. */
    static int lengthFieldBytes(int first) {
        return first == 0xf0 ? 4 : first >>> 4 == 0xe ? 1 : 0;
    }

    /**
     * The size of what lies between the length field and the backlen; -1 if the encoding is invalid.
     *
     * @param lengthField unsigned
     */
    static long contentBytes(int first, long lengthField) {
        return switch (first >>> 4) {
            case 0x8, 0x9, 0xa, 0xb -> first & 0x3f;
            case 0xc, 0xd -> 1;
            case 0xe -> (first & 0x0f) * 256L + lengthField;
            case 0xf ->
                switch (first) {
                    case 0xf0 -> lengthField;
                    case 0xf1 -> 2;
                    case 0xf2 -> 3;
                    case 0xf3 -> 4;
                    case 0xf4 -> 8;
                    default -> -1;
                };
            default -> 0;
        };
    }
}
