package dev.lockstep.format.internal.rdb;

import dev.lockstep.topology.internal.Plural;
import java.io.IOException;
import java.nio.ByteBuffer;

/** Decompresses LZF, which Redis uses for strings in snapshots: literal runs, and back-references to earlier output. */
final class Lzf {

    /** The longest reference has 3 bytes, and stands for 264. */
    static final long MAX_COMPRESSION_RATIO = 88;

    private static final int MAX_DISTANCE = 8 << 10;
    private static final int BUFFER_BYTES = 16 << 10;

    /** The next index in the input. */
    private int at;
    /** The next index in the output. */
    private int to;

    private Lzf() {}

    /**
     * Decompresses {@code in} from {@code at} to {@code end} to the start of {@code out}.
     *
     * @return whether that gave exactly {@code length} bytes; if not, the bytes are damaged
     */
    static boolean decompress(byte[] in, int at, int end, byte[] out, int length) {
        Lzf lzf = new Lzf();
        lzf.at = at;
        lzf.advance(in, end, out, length);
        return lzf.at == end && lzf.to == length;
    }

    /**
     * Decompresses in constant memory. Each read must begin at or after the end of the previous one, and throws {@link RdbDamageException}
     * if the input ends or is invalid before {@code length} bytes.
     */
    static SnapshotBytes decompressing(SnapshotBytes compressed, long length) {
        return new Reader(compressed, length);
    }

    static RdbDamageException damage(long length) {
        return new RdbDamageException(
                "a compressed string does not decompress to its declared length of " + Plural.of(length, "byte"));
    }

    /** Stops before the first run or reference that is incomplete, does not fit into the output, or points before its start. */
    private void advance(byte[] in, int inEnd, byte[] out, int outEnd) {
        while (at < inEnd) {
            int control = in[at] & 0xff;
            // A control byte below 32 starts a literal run. Otherwise its top 3 bits are a back-reference's length (7:
            // continued in the next byte), and its low 5 bits are the high bits of the distance.
            if (control < 32) {
                int run = control + 1;
                if (run >= inEnd - at || run > outEnd - to) {
                    return;
                }
                System.arraycopy(in, at + 1, out, to, run);
                at += 1 + run;
                to += run;
                continue;
            }
            int referenceBytes = control >>> 5 == 7 ? 3 : 2;
            if (referenceBytes > inEnd - at) {
                return;
            }
            int run = (control >>> 5) + 2 + (referenceBytes == 3 ? in[at + 1] & 0xff : 0);
            int distance = (control & 31) * 256 + (in[at + referenceBytes - 1] & 0xff) + 1;
            if (distance > to || run > outEnd - to) {
                return;
            }
            // byte by byte: it may refer to what it is just writing
            for (int i = to; i < to + run; i++) {
                out[i] = out[i - distance];
            }
            at += referenceBytes;
            to += run;
        }
    }

    private static final class Reader implements SnapshotBytes {
        private final SnapshotBytes compressed;
        private final long length;
        private final Lzf lzf = new Lzf();
        private final ByteBuffer in = ByteBuffer.allocate(BUFFER_BYTES).flip();
        private final byte[] out = new byte[MAX_DISTANCE + BUFFER_BYTES];
        private long compressedBytesRead;
        /** The position in the content at which {@code out} begins. */
        private long base;

        Reader(SnapshotBytes compressed, long length) {
            this.compressed = compressed;
            this.length = length;
        }

        @Override
        public int read(long position, ByteBuffer into) throws IOException, InterruptedException {
            if (position >= length) {
                return -1;
            }
            while (position >= base + lzf.to) {
                decompressMore();
            }
            int bytes = (int) Math.min(into.remaining(), base + lzf.to - position);
            into.put(out, (int) (position - base), bytes);
            return bytes;
        }

        private void decompressMore() throws IOException, InterruptedException {
            int kept = Math.min(lzf.to, MAX_DISTANCE);
            System.arraycopy(out, lzf.to - kept, out, 0, kept);
            base += lzf.to - kept;
            lzf.to = kept;
            in.position(lzf.at).compact();
            int read = in.hasRemaining() ? Math.max(0, compressed.read(compressedBytesRead, in)) : 0;
            compressedBytesRead += read;
            lzf.at = 0;
            lzf.advance(in.array(), in.flip().limit(), out, (int) Math.min(out.length, length - base));
            if (read == 0 && lzf.to == kept) {
                throw damage(length);
            }
        }
    }
}
