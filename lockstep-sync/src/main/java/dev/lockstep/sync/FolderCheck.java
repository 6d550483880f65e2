package dev.lockstep.sync;

import dev.lockstep.sync.internal.backup.load.FolderChecker;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Optional;

/**
 * The integrity check of a folder, with the point in time that a restore would yield now. Intended for monitoring.
 *
 * @param restores the latest restore point, if a restore would choose it and its files are intact; empty unless the path is a backup
 */
public record FolderCheck(FileCheck files, Optional<Instant> restores) {

    /** As {@link FileCheck#of}. */
    public static FolderCheck of(Path path, LoadListener listener) throws InterruptedException {
        return new FolderChecker(listener).check(path);
    }
}
