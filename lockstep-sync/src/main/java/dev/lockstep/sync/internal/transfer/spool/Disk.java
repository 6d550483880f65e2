package dev.lockstep.sync.internal.transfer.spool;

import dev.lockstep.topology.internal.AtomicRename;
import dev.lockstep.topology.internal.OwnerOnly;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/** The disk operations that spools, backups and the target's pin share. Some differ between operating systems. */
public final class Disk {

    private Disk() {}

    /** Makes the creation or renaming of a directory's entries durable. Does nothing on Windows, which cannot open a directory. */
    public static void forceDirectory(Path directory) throws IOException {
        if (OwnerOnly.isPosix(directory)) {
            forceFile(directory);
        }
    }

    /** Fsyncs a file. Windows flushes only a file that is open for writing; elsewhere the permission to read is enough. */
    public static void forceFile(Path file) throws IOException {
        try (FileChannel channel =
                FileChannel.open(file, OwnerOnly.isPosix(file) ? StandardOpenOption.READ : StandardOpenOption.WRITE)) {
            channel.force(true);
        }
    }

    /** Writes a file that only its owner can read under a temporary name, and renames it over this one. Both survive a power loss. */
    public static void replaceAtomically(Path file, ByteBuffer content) throws IOException {
        Path draft = file.resolveSibling(file.getFileName() + ".tmp");
        try (FileChannel channel = OwnerOnly.open(
                draft, StandardOpenOption.CREATE, StandardOpenOption.TRUNCATE_EXISTING, StandardOpenOption.WRITE)) {
            write(channel, content);
            channel.force(true);
        }
        AtomicRename.rename(draft, file);
        forceDirectory(file.resolveSibling("."));
    }

    /** Writes all remaining bytes. */
    public static void write(FileChannel channel, ByteBuffer bytes) throws IOException {
        while (bytes.hasRemaining()) {
            channel.write(bytes);
        }
    }

    /** The bytes that this process can still write to the directory's disk; 0 if unknown. */
    public static long freeBytes(Path directory) {
        // Java cannot find the FileStore of a directory in some containers, so prefer the call that needs none.
        if (directory.getFileSystem().equals(FileSystems.getDefault())) {
            return directory.toFile().getUsableSpace();
        }
        try {
            return Files.getFileStore(directory).getUsableSpace();
        } catch (IOException e) {
            return 0;
        }
    }
}
