package dev.lockstep.sync.internal.spool;

import dev.lockstep.sync.internal.trouble.OperatorNeededException;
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
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** Lets one user at a time have a folder, in this process or another. The system releases it when its process ends. */
public final class FolderLock implements Closeable {

    /** The files that this process has locked. The file lock cannot guard those: closing any channel to the file releases it. */
    private static final Set<Path> HELD = ConcurrentHashMap.newKeySet();

    private final Path file;
    private final FileChannel channel;

    private FolderLock(Path file, FileChannel channel) {
        this.file = file;
        this.channel = channel;
    }

    /**
     * @param file the real path of a file in the folder, which then holds the ID of this process
     * @param refusal makes the message from the ID of the process that has the folder
     * @throws OperatorNeededException if the folder is in use
     */
    public static FolderLock take(Path file, UnaryOperator<String> refusal, FileAttribute<?>... rights)
            throws IOException {
        String self = Long.toString(ProcessHandle.current().pid());
        if (!HELD.add(file)) {
            throw new OperatorNeededException(refusal.apply(self));
        }
        FileChannel channel = null;
        try {
            channel = FileChannel.open(
                    file, Set.of(StandardOpenOption.CREATE, StandardOpenOption.READ, StandardOpenOption.WRITE), rights);
            if (channel.tryLock() == null) {
                ByteBuffer bytes = ByteBuffer.allocate(32);
                channel.read(bytes, 0);
                String owner = new String(bytes.array(), 0, bytes.position(), StandardCharsets.US_ASCII).strip();
                throw new OperatorNeededException(refusal.apply(owner.isEmpty() ? "(unknown)" : owner));
            }
            // It overwrites the former ID, because a full disk would give no room for a new one.
            channel.truncate(channel.write(StandardCharsets.US_ASCII.encode(self + "\n"), 0));
            return new FolderLock(file, channel);
        } catch (IOException | RuntimeException e) {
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
