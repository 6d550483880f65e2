package dev.lockstep.sync;

import dev.lockstep.sync.internal.archive.BackupFolder;
import dev.lockstep.sync.internal.archive.StaleNote;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * What the folder of a backup can restore. A moment is <em>sound</em> if all files that it needs are there with their sizes; their
 * checksums are not compared. Immutable.
 *
 * @param deployment whose data it holds, without secrets
 * @param oldest the first sound moment; empty if there is none
 * @param latest the last sound moment; empty if there is none
 * @param moments the sound exact moments, oldest first
 * @param gaps the times since the oldest moment that cannot be restored, oldest first
 * @param bytes the size of all its files
 * @param damage a sentence for each file that is missing, has another size or cannot be parsed
 */
public record BackupState(
        String deployment,
        Optional<Instant> oldest,
        Optional<Instant> latest,
        List<BackupState.Moment> moments,
        List<BackupState.Gap> gaps,
        long bytes,
        List<String> damage) {

    /** An exact moment: all shards were in its state at once. */
    public record Moment(String name, Instant time) {}

    /** A time without a sound moment, and its cause. */
    public record Gap(Instant from, Instant to, String why) {}

    public BackupState {
        moments = List.copyOf(moments);
        gaps = List.copyOf(gaps);
        damage = List.copyOf(damage);
    }

    /**
     * Why the backup's latest moments lack the application's writes: its source is an abandoned server, or a copy whose {@link Sync} has
     * stopped. The first sentence says what was seen, and the others what to do. Empty if the backup has seen neither.
     */
    public static Optional<String> staleReason(Path folder) {
        return StaleNote.read(folder);
    }

    /** As {@link #of}, but empty if the folder is missing, or no backup was ever started in it. */
    public static Optional<BackupState> find(Path folder) {
        return BackupFolder.isAbsent(folder) ? Optional.empty() : Optional.of(of(folder));
    }

    /**
     * Looks at a folder. It compares no checksum of data and writes nothing, and a backup may be running.
     *
     * @throws SyncException if the folder is no backup, has a newer format, or cannot be read
     */
    public static BackupState of(Path folder) {
        try {
            return BackupFolder.open(folder).state();
        } catch (OperatorNeededException e) {
            throw e.forUser();
        }
    }
}
