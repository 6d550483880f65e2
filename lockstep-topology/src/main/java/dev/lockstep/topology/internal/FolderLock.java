package dev.lockstep.topology.internal;

import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * An exclusive lock on a folder, within and across processes, based on a lock file. The operating system releases it when the process ends.
 */
public final class FolderLock implements Closeable {

    /** The files that this process has locked. The file lock cannot guard those: closing any channel to the file releases it. */
    private static final Set<Path> LOCKED_FILES = ConcurrentHashMap.newKeySet();

    /** The start of the file, which is not locked: on Windows, other processes cannot read locked bytes. */
    private static final int PID_BYTES = 32;

    private static final String OWN_PID = Long.toString(ProcessHandle.current().pid());

    private final Path file;
    private final FileChannel channel;

    private FolderLock(Path file, FileChannel channel) {
        this.file = file;
        this.channel = channel;
    }

    /**
     * Acquires the lock, or fails at once.
     *
     * @param file the real path of the lock file
     * @param lockedException creates the exception from the PID of the lock's holder
     */
    public static <E extends Exception> FolderLock acquire(Path file, Function<String, E> lockedException)
            throws IOException, E {
        if (!LOCKED_FILES.add(file)) {
            throw lockedException.apply(OWN_PID);
        }
        FileChannel channel = null;
        try {
            channel =
                    OwnerOnly.open(file, StandardOpenOption.CREATE, StandardOpenOption.READ, StandardOpenOption.WRITE);
            if (channel.tryLock(PID_BYTES, Long.MAX_VALUE - PID_BYTES, false) == null) {
                ByteBuffer bytes = ByteBuffer.allocate(PID_BYTES);
                channel.read(bytes, 0);
                String owner = new String(bytes.array(), 0, bytes.position(), StandardCharsets.US_ASCII).strip();
                throw lockedException.apply(owner.isEmpty() ? "(unknown)" : owner);
            }
            return new FolderLock(file, channel);
        } catch (Exception e) {
            release(file, channel);
            throw e;
        }
    }

    /** Writes this process's PID into the file, for other processes' error messages. Releases the lock if that fails, as on a full disk. */
    public FolderLock writePid() throws IOException {
        try {
            // It overwrites the former ID, because a full disk would give no room for a new one.
            channel.truncate(channel.write(StandardCharsets.US_ASCII.encode(OWN_PID + "\n"), 0));
            return this;
        } catch (IOException e) {
            release(file, channel);
            throw e;
        }
    }

    private static void release(Path file, @Nullable FileChannel channel) throws IOException {
        try {
            if (channel != null) {
                channel.close();
            }
        } finally {
            LOCKED_FILES.remove(file);
        }
    }

    @Override
    public void close() throws IOException {
        if (channel.isOpen()) {
            release(file, channel);
        }
    }
}
