package dev.lockstep.format.internal.rdb;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.function.LongConsumer;

/** Random access to the bytes of an RDB snapshot that may still be arriving. Thread-safe. */
public interface SnapshotBytes {

    /**
     * Reads what is there from a position on, at least one byte; waits until one has arrived.
     *
     * @return how many were read; -1 if the snapshot ends before the position
     * @throws IOException if the bytes cannot be read, or will never arrive
     */
    int read(long position, ByteBuffer into) throws IOException, InterruptedException;

    /** Reads until the buffer is full. */
    default void readFully(long position, ByteBuffer into) throws IOException, InterruptedException {
        long at = position;
        while (into.hasRemaining()) {
            int read = read(at, into);
            if (read < 0) {
                throw new IOException("Unexpected end of the snapshot file: it was truncated while it was being read");
            }
            at += read;
        }
    }

    /** A view of the bytes between two positions. */
    default SnapshotBytes slice(long from, long to) {
        return (position, into) -> {
            if (position >= to - from) {
                return -1;
            }
            int wanted = (int) Math.min(into.remaining(), to - from - position);
            int read = read(from + position, into.slice(into.position(), wanted));
            into.position(into.position() + Math.max(0, read));
            return read;
        };
    }

    /** A view that reports the position of each read. */
    default SnapshotBytes observed(LongConsumer positions) {
        return (position, into) -> {
            positions.accept(position);
            return read(position, into);
        };
    }

    /** Bytes in memory, which are not copied. */
    static SnapshotBytes of(byte[] data, int from, int to) {
        return of(ByteBuffer.wrap(data, from, to - from));
    }

    /** The remaining bytes of a buffer, which is neither copied nor changed. */
    static SnapshotBytes of(ByteBuffer data) {
        return (position, into) -> {
            if (position >= data.remaining()) {
                return -1;
            }
            int length = (int) Math.min(into.remaining(), data.remaining() - position);
            into.put(data.slice(data.position() + (int) position, length));
            return length;
        };
    }
}
