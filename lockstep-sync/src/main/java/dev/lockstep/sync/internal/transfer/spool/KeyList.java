package dev.lockstep.sync.internal.transfer.spool;

import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.topology.internal.OwnerOnly;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.Iterator;
import java.util.NoSuchElementException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A list of key names in a temporary file. A caller that must revisit some keys of the target can read this list instead of scanning the
 * target. Thread-safe.
 *
 * <p>The file borrows free space of the spool. The list is discarded if the spool needs the space, the disk fails, or a key name is too
 * long. The caller must then fall back to a scan.
 */
public final class KeyList implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(KeyList.class);
    private static final int BUFFER_BYTES = 32 << 10;
    /** An entry starts with the database number and the length of the key name. */
    private static final int HEADER_BYTES = 2 * Integer.BYTES;

    private final Path path;
    private final SpoolSpace space;
    private final ByteBuffer unwritten = ByteBuffer.allocate(BUFFER_BYTES);
    private @Nullable FileChannel file;
    private long writtenBytes;
    private volatile boolean isComplete = true;

    KeyList(Path path, SpoolSpace space) {
        this.path = path;
        this.space = space;
    }

    public synchronized void add(DatabaseKey key) {
        int length = key.name().remaining();
        if (HEADER_BYTES + length > BUFFER_BYTES) {
            close(); // the name is too long
        } else if (HEADER_BYTES + length > unwritten.remaining()) {
            flushBuffer();
        }
        if (isComplete) {
            unwritten.putInt(key.database()).putInt(length).put(key.name().duplicate());
        }
    }

    private void flushBuffer() {
        if (!isComplete || !space.lend(this, unwritten.position())) {
            close();
            return;
        }
        try {
            if (file == null) {
                file = OwnerOnly.open(
                        path,
                        StandardOpenOption.CREATE,
                        StandardOpenOption.READ,
                        StandardOpenOption.WRITE,
                        StandardOpenOption.DELETE_ON_CLOSE);
            }
            for (unwritten.flip(); unwritten.hasRemaining(); ) {
                writtenBytes += file.write(unwritten, writtenBytes);
            }
            unwritten.clear();
        } catch (IOException e) {
            discard(e);
        }
    }

    /** Whether it has every key that was added. */
    public boolean isComplete() {
        return isComplete;
    }

    /** Whether no key was added. False once the list is discarded. */
    public synchronized boolean isEmpty() {
        return isComplete && writtenBytes == 0 && unwritten.position() == 0;
    }

    /** Iterates over the keys added so far. The iteration ends early if the list is discarded, so check {@link #isComplete} afterwards. */
    public synchronized Iterator<DatabaseKey> keys() {
        return new Keys(
                writtenBytes, ByteBuffer.wrap(Arrays.copyOf(unwritten.array(), isComplete ? unwritten.position() : 0)));
    }

    /** Fills the buffer from this file position, and flips it. A failure discards the list. */
    private synchronized void read(ByteBuffer into, long from) {
        try {
            while (into.hasRemaining() && file != null) {
                if (file.read(into, from + into.position()) < 0) {
                    throw new EOFException(path + " is truncated");
                }
            }
        } catch (IOException e) {
            discard(e);
        }
        into.flip();
    }

    /** Returns the keys that were still in memory, and then those of the file up to {@code end}, one page at a time. */
    private final class Keys implements Iterator<DatabaseKey> {
        private final long end;
        private ByteBuffer page;
        private long readTo;

        Keys(long end, ByteBuffer inMemory) {
            this.end = end;
            this.page = inMemory;
        }

        @Override
        public boolean hasNext() {
            if (!hasWholeKey() && readTo < end) {
                long from = readTo - page.remaining(); // a key that the last page has cut off is read again
                page = ByteBuffer.allocate((int) Math.min(BUFFER_BYTES, end - from));
                readTo = from + page.capacity();
                read(page, from);
            }
            return isComplete && hasWholeKey();
        }

        private boolean hasWholeKey() {
            return page.remaining() >= HEADER_BYTES
                    && page.remaining() - HEADER_BYTES >= page.getInt(page.position() + Integer.BYTES);
        }

        @Override
        public DatabaseKey next() {
            if (!hasWholeKey() && !hasNext()) {
                throw new NoSuchElementException();
            }
            int database = page.getInt();
            byte[] name = new byte[page.getInt()];
            page.get(name);
            return DatabaseKey.of(database, name);
        }
    }

    private void discard(IOException cause) {
        LOG.debug("Discarding the key list {}: {}", path, cause.toString());
        close();
    }

    /** Discards the list, and frees its disk space. */
    @Override
    public synchronized void close() {
        isComplete = false;
        try {
            if (file != null) {
                file.close();
            }
        } catch (IOException e) {
            LOG.warn("Cannot delete {}: {}", path, e.toString());
        }
        file = null;
        space.returnLoan(this);
    }
}
