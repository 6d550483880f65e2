package dev.lockstep.topology.internal;

import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/** Renames a file or directory atomically, and replaces a file that has the new name. */
public final class AtomicRename {
    private static final int MAX_ATTEMPTS = 100;
    private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    private AtomicRename() {}

    /**
     * Windows cannot replace an open file, or rename a directory that contains one. Readers and virus scanners hold files only briefly, so
     * there this retries for two seconds.
     */
    public static void rename(Path from, Path to) throws IOException {
        for (int attempt = 1; ; attempt++) {
            try {
                Files.move(from, to, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
                return;
            } catch (FileSystemException e) {
                if (OwnerOnly.isPosix(to) || e instanceof NoSuchFileException || attempt == MAX_ATTEMPTS) {
                    throw e;
                }
                LockSupport.parkNanos(RETRY_NANOS);
            }
        }
    }
}
