package dev.lockstep.sync.internal.transfer.spool;

import dev.lockstep.format.internal.rdb.SnapshotBytes;
import dev.lockstep.topology.internal.OwnerOnly;
import io.netty.buffer.ByteBuf;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.jspecify.annotations.Nullable;

/** An RDB snapshot that is being received into a file. One thread appends; readers block until their bytes have arrived. */
public final class SnapshotFile implements SnapshotBytes {
    /* Readers have their own channel, because an interrupt of a reading thread closes the channel, which must not stop the appends. */

    /** A waiting reader is woken only once this many bytes have arrived, since the source sends many small pieces. */
    private static final int WAKE_THRESHOLD_BYTES = 64 << 10;

    private final Path file;
    /** The disk quota that this file shares with the buffered replication stream. */
    private final SpoolSpace space;

    private final FileChannel writeChannel;
    private final Object readLock = new Object();
    private @Nullable FileChannel reader;

    // Guarded by this; the volatile ones may be read by anybody.
    private volatile long receivedBytes;
    private volatile boolean complete;
    private volatile long length = -1;
    private long wakeAtBytes = Long.MAX_VALUE; // the least that a waiting reader needs
    private @Nullable String abandonReason;
    private boolean holdsSpace = true;

    private SnapshotFile(Path file, SpoolSpace space, FileChannel writeChannel) {
        this.file = file;
        this.space = space;
        this.writeChannel = writeChannel;
    }

    static SnapshotFile create(Path file, SpoolSpace space) throws IOException {
        FileChannel channel = OwnerOnly.open(
                file, StandardOpenOption.CREATE, StandardOpenOption.TRUNCATE_EXISTING, StandardOpenOption.WRITE);
        return new SnapshotFile(file, space, channel);
    }

    /** Opens a complete snapshot, which must have this length. */
    static SnapshotFile reopen(Path file, SpoolSpace space, long length) throws IOException {
        long size = Files.size(file);
        if (size != length) {
            throw new IOException(file + " has " + size + " bytes; expected " + length);
        }
        SnapshotFile snapshot = new SnapshotFile(file, space, FileChannel.open(file, StandardOpenOption.WRITE));
        snapshot.receivedBytes = size;
        snapshot.length = size;
        snapshot.complete = true;
        space.addExisting(size);
        return snapshot;
    }

    /** How many bytes it will have; -1 while that is unknown. */
    public long length() {
        return length;
    }

    public boolean isComplete() {
        return complete;
    }

    /** Sets the length that the source announced. */
    public void setExpectedLength(long bytes) throws SpoolFullException {
        if (bytes > space.limitBytes() - space.usedBytes()) {
            throw new SpoolFullException(bytes, space.usedBytes(), space.limitBytes());
        }
        length = bytes;
    }

    /** Takes all of these bytes, or throws and keeps none. */
    public void append(ByteBuf bytes) throws IOException {
        int count = bytes.readableBytes();
        space.reserve(count);
        try {
            int index = bytes.readerIndex();
            for (int written = 0; written < count; ) {
                written += bytes.getBytes(index + written, writeChannel, receivedBytes + written, count - written);
            }
        } catch (IOException e) {
            space.release(count);
            throw e;
        }
        bytes.skipBytes(count);
        synchronized (this) {
            receivedBytes += count;
            if (receivedBytes >= wakeAtBytes) {
                wakeAtBytes = Long.MAX_VALUE;
                notifyAll();
            }
        }
    }

    synchronized void complete() {
        length = receivedBytes;
        complete = true;
        notifyAll();
    }

    /** Syncs the file to disk. */
    void force() throws IOException {
        writeChannel.force(true);
    }

    /** Makes current and future reads fail with this reason. */
    synchronized void abandon(String reason) {
        if (abandonReason == null) {
            abandonReason = reason;
        }
        notifyAll();
    }

    @Override
    public int read(long position, ByteBuffer into) throws IOException, InterruptedException {
        if (!into.hasRemaining()) {
            throw new IllegalArgumentException("The destination buffer has no space remaining");
        }
        if (!awaitByte(position, into.remaining())) {
            return -1;
        }
        synchronized (readLock) {
            try {
                if (reader == null || !reader.isOpen()) {
                    reader = FileChannel.open(file, StandardOpenOption.READ);
                }
                int limit = into.limit();
                into.limit((int) Math.min(limit, into.position() + (receivedBytes - position)));
                int count = reader.read(into, position);
                into.limit(limit);
                if (count <= 0) {
                    throw new IOException(
                            file + " is truncated at byte " + position + "; expected " + receivedBytes + " bytes");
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

    /** Waits until the byte at a position has arrived, and preferably more. Returns false if the snapshot ends before it. */
    private synchronized boolean awaitByte(long position, int wantedBytes) throws IOException, InterruptedException {
        long neededBytes =
                position >= receivedBytes ? position + Math.min(WAKE_THRESHOLD_BYTES, wantedBytes) : receivedBytes;
        while (receivedBytes < neededBytes && !complete && abandonReason == null) {
            wakeAtBytes = Math.min(wakeAtBytes, neededBytes);
            wait();
        }
        if (abandonReason != null) {
            throw new SnapshotAbandonedException(abandonReason);
        }
        return position < receivedBytes;
    }

    void close() throws IOException {
        abandon("the spool was closed");
        writeChannel.close();
        synchronized (readLock) {
            if (reader != null) {
                reader.close();
            }
        }
    }

    void delete() throws IOException {
        close();
        Files.deleteIfExists(file);
        synchronized (this) {
            if (holdsSpace) {
                space.release(receivedBytes);
                holdsSpace = false;
            }
        }
    }
}
