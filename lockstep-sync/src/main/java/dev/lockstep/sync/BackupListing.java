package dev.lockstep.sync;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.backup.archive.BackupFolder;
import dev.lockstep.sync.internal.backup.archive.UploadStatus;
import dev.lockstep.topology.Message;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Lists the moments (restorable points in time) of a backup, so that an operator can choose one. Immutable.
 *
 * @param periods the restorable time ranges, in recording order
 * @param incidents the key losses detected at the source, oldest first
 * @param keep the retention period; empty if the folder does not record it
 * @param upload the upload status; empty unless {@link Backup#after} was ever set
 */
public record BackupListing(
        BackupState state,
        List<Period> periods,
        List<Incident> incidents,
        Optional<Duration> keep,
        Optional<Upload> upload) {

    /**
     * A gapless range of moments, which ends when every shard has a new snapshot.
     *
     * @param firstKeys the key count at {@code from}; -1 in backup format 1
     * @param lastKeys the key count at {@code to}; -1 in backup format 1
     * @param bytes the uncompressed bytes read by a restore of the last moment
     */
    public record Period(Instant from, Instant to, long firstKeys, long lastKeys, long bytes) {}

    /**
     * A flush or other key loss at the source. If two moments are candidates for the start of a loss, there are two entries with the same
     * time and description.
     *
     * @param time when the source ran the flush, or the backup detected the loss
     * @param what a description of the loss
     * @param moment the name of the moment before the loss, for {@link Restore#named}
     * @param keys the key count at that moment, give or take one second of writes
     * @param pinned whether that moment is kept until {@link Backup#release}
     * @param momentTime the time of that moment
     */
    public record Incident(
            Instant time,
            String what,
            String moment,
            long keys,
            boolean pinned,
            Instant momentTime,
            LossCandidate candidate) {}

    /**
     * The progress of the upload program set with {@link Backup#after}, judged by its exit codes.
     *
     * @param lag the configured {@link Backup#uploadLag}
     * @param since when that program was first configured
     * @param reaches the latest moment that the uploaded files can restore; empty if there is none
     * @param failingSince empty unless the last invocation failed
     * @param failure the error of that invocation
     */
    public record Upload(
            Duration lag, Instant since, Optional<Instant> reaches, Optional<Instant> failingSince, String failure) {

        /**
         * <b>Internal:</b> The translatable form of {@link #failure}.
         *
         * @hidden
         */
        @SuppressWarnings("InvalidBlockTag")
        public Message failureMessage() {
            return Message.parse(failure, "sync.upload.failed", "sync.upload.timeout");
        }
    }

    public BackupListing {
        periods = List.copyOf(periods);
        incidents = List.copyOf(incidents);
    }

    /** As {@link #of}, but returns empty if the folder is not a backup. */
    public static Optional<BackupListing> find(Path folder) {
        return BackupFolder.isKnownNotBackup(folder) ? Optional.empty() : Optional.of(of(folder));
    }

    /** Reads the listing of the backup in this folder, as {@link BackupState#of} reads its state. */
    public static BackupListing of(Path folder) {
        try {
            BackupFolder backup = BackupFolder.open(folder);
            return new BackupListing(
                    backup.state(),
                    backup.periods().stream()
                            .map(period -> new Period(
                                    period.first().time(),
                                    period.last().time(),
                                    period.first().keyCount(),
                                    period.last().keyCount(),
                                    period.bytes()))
                            .toList(),
                    backup.namedMoments().stream()
                            .flatMap(named -> Stream.ofNullable(named.incident())
                                    .map(incident -> new Incident(
                                            incident.time(),
                                            incident.description(),
                                            named.name(),
                                            named.moment().keyCount(),
                                            named.isPinned(),
                                            named.moment().time(),
                                            incident.candidate())))
                            .toList(),
                    backup.retention(),
                    UploadStatus.read(folder)
                            .map(status -> new Upload(
                                    status.maxLag(),
                                    status.configuredAt(),
                                    Optional.ofNullable(status.restorableUntil()),
                                    Optional.ofNullable(status.failingSince()),
                                    status.failure())));
        } catch (OperatorNeededException e) {
            throw SyncException.from(e);
        }
    }
}
