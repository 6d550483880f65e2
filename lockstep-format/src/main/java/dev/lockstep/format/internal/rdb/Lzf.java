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

    // Where the next byte is read and written.
    private int inIndex;
    private int outIndex;

    private Lzf() {}

    /**
     * Decompresses {@code in} from {@code start} to {@code end} into the beginning of {@code out}.
     *
     * @return whether that gave exactly {@code length} bytes; if not, the bytes are damaged
     */
    static boolean decompress(byte[] in, int start, int end, byte[] out, int length) {
        Lzf lzf = new Lzf();
        lzf.inIndex = start;
        lzf.decode(in, end, out, length);
        return lzf.inIndex == end && lzf.outIndex == length;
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

    /** Decodes as much as possible. Stops before a run or reference that is incomplete, does not fit into the output, or is invalid. */
    private void decode(byte[] in, int inEnd, byte[] out, int outEnd) {
        while (inIndex < inEnd) {
            int control = in[inIndex] & 0xff;
            // A control byte below 32 starts a literal run. Otherwise its top 3 bits are a back-reference's length (7:
            // continued in the next byte), and its low 5 bits are the high bits of the distance.
            if (control < 32) {
                int run = control + 1;
                if (run >= inEnd - inIndex || run > outEnd - outIndex) {
                    return;
                }
                System.arraycopy(in, inIndex + 1, out, outIndex, run);
                inIndex += 1 + run;
                outIndex += run;
                continue;
            }
            int referenceBytes = control >>> 5 == 7 ? 3 : 2;
            if (referenceBytes > inEnd - inIndex) {
                return;
            }
            int run = (control >>> 5) + 2 + (referenceBytes == 3 ? in[inIndex + 1] & 0xff : 0);
            int distance = (control & 31) * 256 + (in[inIndex + referenceBytes - 1] & 0xff) + 1;
            if (distance > outIndex || run > outEnd - outIndex) {
                return;
            }
            // Byte by byte, since a reference may overlap the bytes that it writes.
            for (int i = outIndex; i < outIndex + run; i++) {
                out[i] = out[i - distance];
            }
            inIndex += referenceBytes;
            outIndex += run;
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
            while (position >= base + lzf.outIndex) {
                decompressMore();
            }
            int bytes = (int) Math.min(into.remaining(), base + lzf.outIndex - position);
            into.put(out, (int) (position - base), bytes);
            return bytes;
        }

        private void decompressMore() throws IOException, InterruptedException {
            slideOutput();
            int read = refillInput();
            int outBefore = lzf.outIndex;
            lzf.decode(in.array(), in.limit(), out, (int) Math.min(out.length, length - base));
            if (read == 0 && lzf.outIndex == outBefore) { // no new input and no new output: it is truncated or invalid
                throw damage(length);
            }
        }

        /** Drops the output that no reference can reach any more, and moves the rest to the front. */
        private void slideOutput() {
            int kept = Math.min(lzf.outIndex, MAX_DISTANCE);
            System.arraycopy(out, lzf.outIndex - kept, out, 0, kept);
            base += lzf.outIndex - kept;
            lzf.outIndex = kept;
        }

        /** Moves the undecoded input to the front, and appends more. Returns how many bytes were appended. */
        private int refillInput() throws IOException, InterruptedException {
            in.position(lzf.inIndex).compact();
            int read = in.hasRemaining() ? Math.max(0, compressed.read(compressedBytesRead, in)) : 0;
            compressedBytesRead += read;
            in.flip();
            lzf.inIndex = 0;
            return read;
        }
    }
}
