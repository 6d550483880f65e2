package dev.lockstep.sync.internal.rdb;

/** Decompresses LZF, which Redis uses for strings in snapshots: literal runs, and back-references to earlier output. */
final class Lzf {

    /** The longest reference has 3 bytes, and stands for 264. */
    static final long MAX_COMPRESSION_RATIO = 88;

    private Lzf() {}

    /**
     * Decompresses {@code in} from {@code at} to {@code end} to the start of {@code out}.
     *
     * @return whether that gave exactly {@code length} bytes; if not, the bytes are damaged
     */
    static boolean decompress(byte[] in, int at, int end, byte[] out, int length) {
        int to = 0;
        while (at < end) {
            int control = in[at++] & 0xff;
            // A control byte below 32 starts a literal run. Otherwise its top 3 bits are a back-reference's length (7:
            // continued in the next byte), and its low 5 bits are the high bits of the distance.
            if (control < 32) {
                int run = control + 1;
                if (run > end - at || run > length - to) {
                    return false;
                }
                System.arraycopy(in, at, out, to, run);
                at += run;
                to += run;
                continue;
            }
            int run = (control >>> 5) + 2;
            if (control >>> 5 == 7) {
                if (at == end) {
                    return false;
                }
                run += in[at++] & 0xff;
            }
            if (at == end) {
                return false;
            }
            int distance = (control & 31) * 256 + (in[at++] & 0xff) + 1;
            if (distance > to || run > length - to) {
                return false;
            }
            // byte by byte: it may refer to what it is just writing
            for (int i = 0; i < run; i++, to++) {
                out[to] = out[to - distance];
            }
        }
        return to == length;
    }
}
