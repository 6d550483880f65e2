package dev.lockstep.topology.internal;

import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileAttribute;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Lets one user at a time have a folder, in this process or another. The system releases it when its process ends. */
public final class FolderLock implements Closeable {

    /** The files that this process has locked. The file lock cannot guard those: closing any channel to the file releases it. */
    private static final Set<Path> HELD = ConcurrentHashMap.newKeySet();

    private static final String OWN_ID = Long.toString(ProcessHandle.current().pid());

    private final Path file;
    private final FileChannel channel;

    private FolderLock(Path file, FileChannel channel) {
        this.file = file;
        this.channel = channel;
    }

    /**
     * @param file the real path of a file in the folder
     * @param refusal makes the exception from the ID of the process that has the folder
     */
    public static <E extends Exception> FolderLock take(
            Path file, Function<String, E> refusal, FileAttribute<?>... rights) throws IOException, E {
        if (!HELD.add(file)) {
            throw refusal.apply(OWN_ID);
        }
        FileChannel channel = null;
        try {
            channel = FileChannel.open(
                    file, Set.of(StandardOpenOption.CREATE, StandardOpenOption.READ, StandardOpenOption.WRITE), rights);
            if (channel.tryLock() == null) {
                ByteBuffer bytes = ByteBuffer.allocate(32);
                channel.read(bytes, 0);
                String owner = new String(bytes.array(), 0, bytes.position(), StandardCharsets.US_ASCII).strip();
                throw refusal.apply(owner.isEmpty() ? "(unknown)" : owner);
            }
            return new FolderLock(file, channel);
        } catch (Exception e) {
            release(file, channel);
            throw e;
        }
    }

    /** Writes the ID of this process into the file, for the refusals of others. Releases the lock if that fails, as on a full disk. */
    public FolderLock signed() throws IOException {
        try {
            // It overwrites the former ID, because a full disk would give no room for a new one.
            channel.truncate(channel.write(StandardCharsets.US_ASCII.encode(OWN_ID + "\n"), 0));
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
            HELD.remove(file);
        }
    }

    @Override
    public void close() throws IOException {
        if (channel.isOpen()) {
            release(file, channel);
        }
    }
}
