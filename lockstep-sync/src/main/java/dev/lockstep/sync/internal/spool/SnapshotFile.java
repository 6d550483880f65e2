package dev.lockstep.sync.internal.spool;

import dev.lockstep.sync.internal.rdb.SnapshotBytes;
import io.netty.buffer.ByteBuf;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.jspecify.annotations.Nullable;

/** A snapshot in a file, which can be read while it arrives. One thread appends, any may read. */
public final class SnapshotFile implements SnapshotBytes {
    /* Readers have their own channel, because an interrupt closes the channel that the thread reads from. */

    /** A waiting reader wakes only for so many bytes, since a source sends many small pieces. */
    private static final int WOKEN_BYTES = 64 << 10;

    private final Path file;
    private final SpoolSpace space;
    private final FileChannel writing;
    private final Object reading = new Object();
    private @Nullable FileChannel reader;

    // Guarded by this; the volatile ones may be read by anybody.
    private volatile long received;
    private volatile boolean complete;
    private volatile long length = -1;
    private long wakeAt = Long.MAX_VALUE;
    private @Nullable String abandoned;
    private boolean counted = true;

    private SnapshotFile(Path file, SpoolSpace space, FileChannel writing) {
        this.file = file;
        this.space = space;
        this.writing = writing;
    }

    static SnapshotFile begin(Path file, SpoolSpace space) throws IOException {
        return new SnapshotFile(
                file,
                space,
                FileChannel.open(
                        file,
                        StandardOpenOption.CREATE,
                        StandardOpenOption.TRUNCATE_EXISTING,
                        StandardOpenOption.WRITE));
    }

    /** Opens a complete snapshot, which must have this length. */
    static SnapshotFile reopen(Path file, SpoolSpace space, long length) throws IOException {
        long size = Files.size(file);
        if (size != length) {
            throw new IOException(file + " has " + size + " bytes instead of " + length);
        }
        SnapshotFile snapshot = new SnapshotFile(file, space, FileChannel.open(file, StandardOpenOption.WRITE));
        snapshot.received = size;
        snapshot.length = size;
        snapshot.complete = true;
        space.addExisting(size);
        return snapshot;
    }

    /** How many bytes have arrived. */
    long received() {
        return received;
    }

    /** How many bytes it will have; -1 while that is unknown. */
    public long length() {
        return length;
    }

    public boolean isComplete() {
        return complete;
    }

    /** Sets the length that the source announced. */
    public void expect(long bytes) throws SpoolFullException {
        if (bytes > space.limit() - space.used()) {
            throw new SpoolFullException(bytes, space.used(), space.limit());
        }
        length = bytes;
    }

    /** Takes all of these bytes, or throws and keeps none. */
    public void append(ByteBuf bytes) throws IOException {
        int count = bytes.readableBytes();
        space.take(count);
        try {
            int index = bytes.readerIndex();
            for (int written = 0; written < count; ) {
                written += bytes.getBytes(index + written, writing, received + written, count - written);
            }
        } catch (IOException e) {
            space.release(count);
            throw e;
        }
        bytes.skipBytes(count);
        synchronized (this) {
            received += count;
            if (received >= wakeAt) {
                wakeAt = Long.MAX_VALUE;
                notifyAll();
            }
        }
    }

    synchronized void complete() {
        length = received;
        complete = true;
        notifyAll();
    }

    /** Syncs the file to disk. */
    void force() throws IOException {
        writing.force(true);
    }

    /** Makes current and future reads fail with this reason. */
    synchronized void abandon(String why) {
        if (abandoned == null) {
            abandoned = why;
        }
        notifyAll();
    }

    @Override
    public int read(long position, ByteBuffer into) throws IOException, InterruptedException {
        if (!into.hasRemaining()) {
            throw new IllegalArgumentException("There is no room to read into");
        }
        synchronized (this) {
            long enough = position >= received ? position + Math.min(WOKEN_BYTES, into.remaining()) : received;
            while (received < enough && !complete && abandoned == null) {
                wakeAt = Math.min(wakeAt, enough);
                wait();
            }
            if (abandoned != null) {
                throw new IOException("The snapshot was given up: " + abandoned);
            }
            if (position >= received) {
                return -1;
            }
        }
        synchronized (reading) {
            try {
                if (reader == null || !reader.isOpen()) {
                    reader = FileChannel.open(file, StandardOpenOption.READ);
                }
                int limit = into.limit();
                into.limit((int) Math.min(limit, into.position() + (received - position)));
                int count = reader.read(into, position);
                into.limit(limit);
                if (count <= 0) {
                    throw new IOException(file + " ends at " + position + " instead of " + received);
                }
                return count;
            } catch (ClosedChannelException e) {
                if (Thread.interrupted()) {
                    throw new InterruptedException();
                }
                throw e;
            }
        }
    }

    void close() throws IOException {
        abandon("its spool was closed");
        writing.close();
        synchronized (reading) {
            if (reader != null) {
                reader.close();
            }
        }
    }

    void delete() throws IOException {
        close();
        Files.deleteIfExists(file);
        synchronized (this) {
            if (counted) {
                space.release(received);
                counted = false;
            }
        }
    }
}
