package dev.lockstep.sync.internal.transfer.spool;

import dev.lockstep.format.internal.command.StreamBytes;
import dev.lockstep.topology.internal.OwnerOnly;
import io.netty.buffer.ByteBuf;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * An append-only log that buffers a replication stream on disk, as segment files of checksummed blocks. It can be read at any replication
 * offset, and old segments are deleted. An offset counts the bytes before it: reading at an offset returns the bytes after it.
 */
final class StreamLog implements StreamBytes {
    /* One thread appends, and any thread reads or releases. Bytes are written at once and never fsynced. So they survive the death
     * of the process, which is the usual failure. If the machine dies, the checksums show how much is intact, and the source is
     * asked for the rest again.
     *
     * The end is published after the write, so readers see complete blocks only. Only the last file can end in the middle of a
     * block; it is checked as a whole when the log is opened. The others are checked where they are read. */

    private final Path folder;
    private final int segmentBytes;
    /** The disk quota, from which each block reserves its size. */
    private final SpoolSpace space;

    // Guarded by this.
    private final List<StreamSegment> segments = new ArrayList<>();
    private int waitingReaders;
    private boolean closed;

    private volatile long start;
    private volatile long end;
    private final List<String> recoveryWarnings = new ArrayList<>();

    /** Held during an append, so that no file is created once {@link #close} has returned. */
    private final Object appendLock = new Object();

    private final Object readLock = new Object();
    /** Positioned at the block that was read last; guarded by {@code readLock}. */
    private @Nullable SegmentReader reader;

    private StreamLog(Path folder, int segmentBytes, SpoolSpace space) {
        this.folder = folder;
        this.segmentBytes = segmentBytes;
        this.space = space;
    }

    /** Creates an empty log, whose first byte will be the one after this offset. */
    static StreamLog create(Path folder, long offset, int segmentBytes, SpoolSpace space) throws IOException {
        StreamLog log = new StreamLog(folder, segmentBytes, space);
        log.segments.add(new StreamSegment(folder, offset));
        OwnerOnly.createFile(log.last().file);
        log.start = offset;
        log.end = offset;
        return log;
    }

    /** Opens the undamaged part of the log in this folder. */
    static StreamLog reopen(Path folder, int segmentBytes, SpoolSpace space) throws IOException {
        StreamLog log = new StreamLog(folder, segmentBytes, space);
        List<Long> starts;
        try (Stream<Path> files = Files.list(folder)) {
            starts = files.map(StreamSegment::startOf)
                    .filter(start -> start >= 0)
                    .sorted()
                    .toList();
        }
        if (starts.isEmpty()) {
            throw new IOException(folder + " contains no replication stream files");
        }
        for (int i = 0; i + 1 < starts.size(); i++) {
            log.segments.add(StreamSegment.openSealed(folder, starts.get(i), starts.get(i + 1)));
        }
        StreamSegment last = new StreamSegment(folder, starts.getLast());
        String warning = last.recover();
        if (warning != null) {
            log.recoveryWarnings.add(warning);
        }
        log.segments.add(last);
        log.start = starts.get(0);
        log.end = last.end();
        log.segments.forEach(segment -> space.addExisting(segment.size()));
        return log;
    }

    /** The offset before its first byte. */
    long start() {
        return start;
    }

    /** The offset from which the source must continue. */
    long end() {
        return end;
    }

    /** The damage that was found and cut off when it was opened. */
    List<String> recoveryWarnings() {
        return List.copyOf(recoveryWarnings);
    }

    private synchronized StreamSegment last() {
        return segments.getLast();
    }

    /**
     * Appends these bytes. If it throws, it may have appended some: {@link #end} says how many.
     *
     * @throws SpoolFullException if there is no room left within the limit
     */
    void append(ByteBuf bytes) throws IOException {
        synchronized (appendLock) {
            checkOpen();
            appendBlocks(bytes);
        }
    }

    private synchronized void checkOpen() throws IOException {
        if (closed) {
            throw new IOException("The spooled replication stream is closed");
        }
    }

    private void appendBlocks(ByteBuf bytes) throws IOException {
        long reached = end;
        try {
            while (bytes.isReadable()) {
                int length = Math.min(bytes.readableBytes(), StreamSegment.MAX_BLOCK_BYTES);
                StreamSegment segment = segmentToAppendTo(reached);
                space.reserve(StreamSegment.BLOCK_HEADER_BYTES + length);
                try {
                    segment.append(bytes, bytes.readerIndex(), length, reached);
                } catch (IOException e) {
                    space.release(StreamSegment.BLOCK_HEADER_BYTES + length);
                    throw e;
                }
                bytes.skipBytes(length);
                reached += length;
            }
        } finally {
            synchronized (this) {
                end = reached;
                if (waitingReaders > 0) {
                    notifyAll();
                }
            }
        }
    }

    /** The last segment, or a new one at this offset if that is full. */
    private StreamSegment segmentToAppendTo(long offset) throws IOException {
        StreamSegment last = last();
        if (last.size() < segmentBytes) {
            return last;
        }
        last.close();
        StreamSegment next = new StreamSegment(folder, offset);
        OwnerOnly.createFile(next.file);
        synchronized (this) {
            segments.add(next);
        }
        return next;
    }

    @Override
    public int read(long offset, ByteBuffer into, long waitNanos) throws IOException, InterruptedException {
        if (!into.hasRemaining()) {
            throw new IllegalArgumentException("The destination buffer has no space remaining");
        }
        if (!awaitByte(offset, waitNanos)) {
            return 0;
        }
        synchronized (readLock) {
            try {
                return seekToBlock(offset).copy(offset, into);
            } catch (ClosedChannelException e) { // an interrupt closes the channel
                reader = null;
                if (Thread.interrupted()) {
                    throw new InterruptedException();
                }
                throw e;
            }
        }
    }

    /** Waits up to {@code waitNanos} for the byte after an offset, and returns whether it has arrived. */
    private synchronized boolean awaitByte(long offset, long waitNanos) throws IOException, InterruptedException {
        if (offset > end) {
            throw new IOException("Cannot read offset " + offset + ": the spooled stream ends at offset " + end);
        }
        if (offset == end && !closed && waitNanos > 0) {
            waitingReaders++;
            try {
                TimeUnit.NANOSECONDS.timedWait(this, waitNanos);
            } finally {
                waitingReaders--;
            }
        }
        checkOpen();
        if (offset < start) {
            throw released(offset);
        }
        return offset < end;
    }

    /**
     * Returns a reader at the block that has the byte after this offset. A sequential read continues with the next block; any other read
     * starts at the nearest index entry.
     */
    private SegmentReader seekToBlock(long offset) throws IOException {
        SegmentReader current = reader;
        if (current != null && current.has(offset)) {
            return current;
        }
        long nextBlockOffset;
        if (current != null && current.endsAt(offset) && offset < current.segment.end()) {
            nextBlockOffset = offset;
        } else {
            StreamSegment segment = segment(offset);
            if (current == null || current.segment != segment) {
                closeReader();
                current = new SegmentReader(segment);
                reader = current;
            }
            StreamSegment.IndexEntry entry = segment.floorIndexEntry(offset);
            current.seek(entry.position());
            nextBlockOffset = entry.offset();
        }
        do {
            String damage = current.advance(nextBlockOffset);
            if (damage != null) {
                throw new IOException(
                        current.segment.file + " is corrupt at offset " + nextBlockOffset + " (" + damage + ")");
            }
            nextBlockOffset += current.length();
        } while (!current.has(offset));
        return current;
    }

    private synchronized StreamSegment segment(long offset) throws IOException {
        for (int i = segments.size() - 1; i >= 0; i--) {
            if (segments.get(i).start <= offset) {
                return segments.get(i);
            }
        }
        throw released(offset);
    }

    private IOException released(long offset) {
        return new IOException("Cannot read offset " + offset + ": the spooled stream starts at offset " + start);
    }

    private void closeReader() throws IOException {
        if (reader != null) {
            reader.close();
            reader = null;
        }
    }

    /** Removes the files that hold only bytes before this offset. */
    void release(long offset) throws IOException {
        List<StreamSegment> removed = new ArrayList<>();
        synchronized (this) {
            while (segments.size() > 1 && segments.get(1).start <= offset) {
                removed.add(segments.removeFirst());
            }
            start = segments.get(0).start;
        }
        for (StreamSegment segment : removed) {
            Files.deleteIfExists(segment.file);
            space.release(segment.size());
        }
    }

    void close() throws IOException {
        synchronized (appendLock) {
            synchronized (this) {
                closed = true;
                notifyAll();
            }
            last().close();
        }
        synchronized (readLock) {
            closeReader();
        }
    }

    void delete() throws IOException {
        close();
        List<StreamSegment> removed;
        synchronized (this) {
            removed = List.copyOf(segments);
        }
        for (StreamSegment segment : removed) {
            if (Files.deleteIfExists(segment.file)) {
                space.release(segment.size());
            }
        }
    }
}
