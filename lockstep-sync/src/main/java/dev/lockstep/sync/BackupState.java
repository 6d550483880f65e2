package dev.lockstep.sync;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.backup.archive.BackupFolder;
import dev.lockstep.sync.internal.backup.archive.StaleMarkerFile;
import dev.lockstep.topology.Message;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * A summary of what a backup folder can restore. A <em>moment</em> is a recorded point in time. It is <em>sound</em> (restorable) if all
 * files that it needs exist with the expected sizes; checksums are not verified. Immutable.
 *
 * @param deployment the URI of the source, without secrets
 * @param oldest the first sound moment; empty if there is none
 * @param latest the last sound moment; empty if there is none
 * @param moments the sound exact moments, oldest first
 * @param gaps the time ranges since the oldest moment that cannot be restored, oldest first
 * @param bytes the total size of the files
 * @param damage a message for each file that is missing, has the wrong size or cannot be parsed
 * @param damageMessages <b>Internal:</b> {@code damage} in a form that can be translated
 */
public record BackupState(
        String deployment,
        Optional<Instant> oldest,
        Optional<Instant> latest,
        List<BackupState.Moment> moments,
        List<BackupState.Gap> gaps,
        long bytes,
        List<String> damage,
        List<Message> damageMessages) {

    /** An exact moment: a named point in time that is consistent across all shards. */
    public record Moment(String name, Instant time) {}

    /** A time without a sound moment, and its cause. */
    public record Gap(Instant from, Instant to, String why) {}

    public BackupState {
        moments = List.copyOf(moments);
        gaps = List.copyOf(gaps);
        damage = List.copyOf(damage);
        damageMessages = List.copyOf(damageMessages);
    }

    /**
     * Returns why the latest moments lack the application's writes: the source is a server that the application no longer uses, has
     * replaced the original one, or is the target of a {@link Sync} that has stopped. The first sentence states the problem, the others the
     * remedy. Empty if none of these was detected.
     */
    public static Optional<String> staleReason(Path folder) {
        return StaleMarkerFile.read(folder);
    }

    /**
     * <b>Internal:</b> The translatable form of {@link #staleReason}.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag")
    public static Optional<Message> staleReasonMessage(Path folder) {
        return staleReason(folder)
                .map(reason -> Message.parse(
                        reason,
                        "sync.source.address-moved",
                        "sync.source.two-primaries",
                        "sync.stale.closed",
                        "sync.stale.replaced",
                        "sync.stale.sync-stopped",
                        "sync.stale.sync-stopped-with",
                        "sync.stale.unreadable"));
    }

    /** As {@link #of}, but empty if the folder is missing, or no backup was ever started in it. */
    public static Optional<BackupState> find(Path folder) {
        return BackupFolder.isKnownNotBackup(folder) ? Optional.empty() : Optional.of(of(folder));
    }

    /**
     * Reads the state of a folder. Verifies no data checksums, writes nothing, and is safe while a backup runs.
     *
     * @throws SyncException if the folder is not a backup, has a newer format, or cannot be read
     */
    public static BackupState of(Path folder) {
        try {
            return BackupFolder.open(folder).state();
        } catch (OperatorNeededException e) {
            throw SyncException.from(e);
        }
    }
}
