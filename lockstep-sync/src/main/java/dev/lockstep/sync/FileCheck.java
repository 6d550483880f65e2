package dev.lockstep.sync;

import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * The result of an offline integrity check that reads every value and command of a backup, or of RDB and AOF files.
 *
 * @param backup empty unless the path is a backup folder
 * @param bytes the uncompressed size of the files
 * @param keys the number of keys in all snapshots
 * @param damage a message for each file that is missing, truncated or modified
 */
public record FileCheck(
        Optional<BackupState> backup,
        long bytes,
        long keys,
        long commands,
        List<String> damage,
        List<String> warnings) {

    /** The most severe finding. */
    public enum Verdict {
        /** No problem was found. */
        SOUND,
        /** The files are intact, but some time ranges cannot be restored. */
        GAPS,
        /** The backup has no restorable point in time. */
        EMPTY,
        DAMAGED
    }

    public FileCheck {
        damage = List.copyOf(damage);
        warnings = List.copyOf(warnings);
    }

    /**
     * Checks all files at the path. Safe while a backup runs.
     *
     * @throws SyncException if the path has no RDB or AOF files, or access is denied
     */
    public static FileCheck of(Path path, LoadListener listener) throws InterruptedException {
        return FolderCheck.of(path, listener).files();
    }

    public Verdict verdict() {
        if (!damage.isEmpty()) {
            return Verdict.DAMAGED;
        }
        return backup.map(FileCheck::verdictOf).orElse(Verdict.SOUND);
    }

    private static Verdict verdictOf(BackupState state) {
        if (state.latest().isEmpty()) {
            return Verdict.EMPTY;
        }
        return state.gaps().isEmpty() ? Verdict.SOUND : Verdict.GAPS;
    }
}
