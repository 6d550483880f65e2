package dev.lockstep.sync.internal.rdb;

import dev.lockstep.sync.internal.failure.OperatorNeededException;
import io.netty.buffer.ByteBuf;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * One value as RESTORE takes it: its type byte, its bytes from the snapshot, a version and a checksum. A value that does not fit
 * into memory is written chunk by chunk, as it is read from the snapshot. Not thread-safe; needs nothing of the {@link RdbSplitter}
 * that found the value, which may advance meanwhile.
 */
public final class RestorePayload {

    /** Version and checksum. */
    public static final int FOOTER = 2 + Long.BYTES;

    private final SnapshotBytes snapshot;
    private final RestoreStamp stamp;
    private final long from;
    private final long to;
    private long at;
    private long crc;
    private boolean begun;
    private boolean done;

    /**
     * @param from where the value begins in the snapshot
     * @param to where it ends
     */
    RestorePayload(SnapshotBytes snapshot, RestoreStamp stamp, long from, long to) {
        this.snapshot = snapshot;
        this.stamp = stamp;
        this.from = from;
        this.to = to;
        this.at = from;
    }

    /** How long the payload of a value of so many bytes is. */
    static long length(long valueLength) {
        return 1 + valueLength + FOOTER;
    }

    /** Appends a whole payload whose value is in memory. */
    static void write(ByteBuf out, RestoreStamp stamp, byte[] data, int from, int length) {
        int code = stamp.as().code;
        out.writeByte(code);
        out.writeBytes(data, from, length);
        footer(out, Crc64.update(Crc64.update(0, code), data, from, length), stamp.version());
    }

    /** The same into an array, from an index on. */
    static void write(byte[] out, int start, RestoreStamp stamp, byte[] data, int from, int length) {
        out[start] = (byte) stamp.as().code;
        System.arraycopy(data, from, out, start + 1, length);
        int at = start + 1 + length;
        out[at++] = (byte) stamp.version();
        out[at++] = (byte) (stamp.version() >>> 8);
        long crc = Crc64.update(0, out, start, at - start);
        for (int i = 0; i < Long.BYTES; i++) {
            out[at + i] = (byte) (crc >>> (8 * i));
        }
    }

    private static void footer(ByteBuf out, long crc, int version) {
        out.writeShortLE(version);
        out.writeLongLE(Crc64.update(Crc64.update(crc, version & 0xff), version >>> 8));
    }

    long length() {
        return length(to - from);
    }

    /**
     * Appends the next bytes of the payload; waits until at least one of them has arrived.
     *
     * @param out one piece of memory, direct or not
     * @param atMost how many bytes of the value are wanted at most; the frame around it comes on top
     * @return whether more is to come
     */
    public boolean writeChunk(ByteBuf out, int atMost) throws IOException, InterruptedException {
        if (atMost < 1 || out.nioBufferCount() != 1) {
            throw new IllegalArgumentException(
                    "Expected room for 1 byte or more in one piece, got " + atMost + " in " + out.nioBufferCount());
        }
        if (done) {
            return false;
        }
        if (!begun) {
            out.writeByte(stamp.as().code);
            crc = Crc64.update(0, stamp.as().code);
            begun = true;
        }
        if (at < to) {
            read(out, (int) Math.min(atMost, to - at));
        }
        if (at == to) {
            footer(out, crc, stamp.version());
            done = true;
        }
        return !done;
    }

    private void read(ByteBuf out, int atMost) throws IOException, InterruptedException {
        out.ensureWritable(atMost);
        ByteBuffer room = out.nioBuffer(out.writerIndex(), atMost);
        ByteBuffer filled = room.duplicate();
        int read = snapshot.read(at, room);
        if (read < 1) {
            throw new OperatorNeededException(
                    "The snapshot ends at byte " + at + ", in a value that was seen to reach to byte " + to
                            + ". It was cut short after it had been read: start the copy again.");
        }
        crc = Crc64.update(crc, filled.limit(filled.position() + read));
        out.writerIndex(out.writerIndex() + read);
        at += read;
    }
}
