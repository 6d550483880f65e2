package dev.lockstep.sync;

import dev.lockstep.sync.internal.load.FolderCheckRun;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Optional;

/**
 * A {@link FileCheck}, with what a restore would bring back now. That is the question of a monitor.
 *
 * @param restores the time of the latest moment, if a restore would take it and its files are whole; empty unless the path is a backup
 */
public record FolderCheck(FileCheck files, Optional<Instant> restores) {

    /** As {@link FileCheck#of}. */
    public static FolderCheck of(Path path, LoadListener listener) throws InterruptedException {
        return new FolderCheckRun(listener).check(path);
    }
}
