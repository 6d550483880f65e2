package dev.lockstep.sync;

import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * What a walk over every value and command of a backup, or of the files of servers, has found. It needs no server.
 *
 * @param backup empty unless the path is the folder of a backup
 * @param bytes of the files, unpacked
 * @param keys in all snapshots
 * @param damage a sentence for each file that is missing, cut short or changed
 */
public record FileCheck(
        Optional<BackupState> backup,
        long bytes,
        long keys,
        long commands,
        List<String> damage,
        List<String> warnings) {

    /** The worst that was found. */
    public enum Verdict {
        SOUND,
        /** The files are whole, but some times cannot be restored. */
        GAPS,
        /** The backup has no moment that can be restored. */
        EMPTY,
        DAMAGED
    }

    public FileCheck {
        damage = List.copyOf(damage);
        warnings = List.copyOf(warnings);
    }

    /**
     * Reads all files. A backup may be running meanwhile.
     *
     * @throws SyncException if the path has no files of a server, or they may not be read
     */
    public static FileCheck of(Path path, LoadListener listener) throws InterruptedException {
        return FolderCheck.of(path, listener).files();
    }

    public Verdict verdict() {
        if (!damage.isEmpty()) {
            return Verdict.DAMAGED;
        }
        return backup.map(state -> state.latest().isEmpty()
                        ? Verdict.EMPTY
                        : state.gaps().isEmpty() ? Verdict.SOUND : Verdict.GAPS)
                .orElse(Verdict.SOUND);
    }
}
