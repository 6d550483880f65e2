package dev.lockstep.format.internal.rdb;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import io.netty.buffer.ByteBuf;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * Writes a value of an RDB snapshot as a RESTORE payload: its type byte, its unchanged bytes, an RDB version and a checksum. Not
 * thread-safe.
 *
 * <p>The static methods write a value that is in memory. An instance writes a large value chunk by chunk. It reads the snapshot by
 * position, so the cursor that found the value may advance meanwhile.
 */
public final class RestorePayload {

    /** Version and checksum. */
    public static final int FOOTER_BYTES = 2 + Long.BYTES;

    private static final int CHUNK_BYTES = 64 << 10;

    private final SnapshotBytes snapshot;
    private final RestoreEncoding encoding;
    private final long from;
    private final long to;
    private long position;
    private long crc;
    private boolean typeWritten;
    private boolean done;

    /** For the value between these positions of the snapshot. */
    RestorePayload(SnapshotBytes snapshot, RestoreEncoding encoding, long from, long to) {
        this.snapshot = snapshot;
        this.encoding = encoding;
        this.from = from;
        this.to = to;
        this.position = from;
    }

    static long length(long valueLength) {
        return 1 + valueLength + FOOTER_BYTES;
    }

    /** Appends a whole payload whose value is in memory. */
    static void write(ByteBuf out, RestoreEncoding encoding, byte[] data, int from, int length) {
        int code = encoding.targetType().code;
        out.writeByte(code);
        out.writeBytes(data, from, length);
        writeFooter(out, Crc64.update(Crc64.update(0, code), data, from, length), encoding.version());
    }

    /** Writes a whole payload into an array, beginning at {@code start}. */
    static void write(byte[] out, int start, RestoreEncoding encoding, byte[] data, int from, int length) {
        out[start] = (byte) encoding.targetType().code;
        System.arraycopy(data, from, out, start + 1, length);
        int position = start + 1 + length;
        out[position++] = (byte) encoding.version();
        out[position++] = (byte) (encoding.version() >>> 8);
        long crc = Crc64.update(0, out, start, position - start);
        for (int i = 0; i < Long.BYTES; i++) {
            out[position + i] = (byte) (crc >>> (8 * i));
        }
    }

    private static void writeFooter(ByteBuf out, long crc, int version) {
        out.writeShortLE(version);
        out.writeLongLE(Crc64.update(Crc64.update(crc, version & 0xff), version >>> 8));
    }

    long length() {
        return length(to - from);
    }

    /** How much of the value has been written, from 0 to 1. */
    public double writtenFraction() {
        return (double) (position - from) / (to - from);
    }

    /**
     * Appends the next chunk of the payload. Blocks until the snapshot has at least one more byte.
     *
     * @param out must be backed by a single NIO buffer
     * @param maxBytes the most bytes of the value to write, not counting the type byte and the footer
     * @return whether more chunks follow
     */
    public boolean writeChunk(ByteBuf out, int maxBytes) throws IOException, InterruptedException {
        if (maxBytes < 1 || out.nioBufferCount() != 1) {
            throw new IllegalArgumentException(
                    "Expected a single contiguous buffer with at least 1 writable byte, but maxBytes=" + maxBytes
                            + " and nioBufferCount=" + out.nioBufferCount());
        }
        if (done) {
            return false;
        }
        if (!typeWritten) {
            out.writeByte(encoding.targetType().code);
            crc = Crc64.update(0, encoding.targetType().code);
            typeWritten = true;
        }
        if (position < to) {
            read(out, (int) Math.min(maxBytes, to - position));
        }
        if (position == to) {
            writeFooter(out, crc, encoding.version());
            done = true;
        }
        return !done;
    }

    /** Appends all remaining chunks. */
    public void writeRest(ByteBuf out) throws IOException, InterruptedException {
        while (writeChunk(out, CHUNK_BYTES)) {
            // each call appends a part
        }
    }

    private void read(ByteBuf out, int maxBytes) throws IOException, InterruptedException {
        out.ensureWritable(maxBytes);
        ByteBuffer destination = out.nioBuffer(out.writerIndex(), maxBytes);
        ByteBuffer filled = destination.duplicate();
        int read = snapshot.read(position, destination);
        if (read < 1) {
            throw new OperatorNeededException(
                    "The snapshot file was truncated while it was being read: it ends at byte " + position
                            + ", inside a value that extends to byte " + to
                            + ". Make sure that no other program changes the file, and try again.");
        }
        crc = Crc64.update(crc, filled.limit(filled.position() + read));
        out.writerIndex(out.writerIndex() + read);
        position += read;
    }
}
