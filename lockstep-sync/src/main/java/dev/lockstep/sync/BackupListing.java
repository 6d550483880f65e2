package dev.lockstep.sync;

import dev.lockstep.sync.internal.archive.BackupFolder;
import dev.lockstep.sync.internal.archive.UploadNote;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * What can be restored from a backup, for the person who must choose. Immutable.
 *
 * @param periods in the order in which they were recorded
 * @param incidents oldest first
 * @param keep how long moments are kept; empty if the folder does not know
 * @param upload empty unless {@link Backup#after} was ever set
 */
public record BackupListing(
        BackupState state,
        List<Period> periods,
        List<Incident> incidents,
        Optional<Duration> keep,
        Optional<Upload> upload) {

    /**
     * Moments without a gap, until each shard has a new snapshot. Numbers of keys are -1 in moments of format 1.
     *
     * @param bytes that a restore of the last one reads, unpacked
     */
    public record Period(Instant from, Instant to, long firstKeys, long lastKeys, long bytes) {}

    /**
     * A flush or another loss of keys at the source. A loss with two candidates has two entries with the same time and text.
     *
     * @param time at which the backup saw it
     * @param moment the name of the moment before it, for {@link Restore#named}
     * @param keys that this moment has, give or take the writes of a second
     * @param pinned whether that moment stays until {@link Backup#release}
     * @param momentTime the time of that moment
     */
    public record Incident(
            Instant time,
            String what,
            String moment,
            long keys,
            boolean pinned,
            Instant momentTime,
            LossCandidate candidate) {
        /** An incident whose moment is right before it. */
        public Incident(Instant time, String what, String moment, long keys, boolean pinned) {
            this(time, what, moment, keys, pinned, time, LossCandidate.LAST);
        }
    }

    /**
     * How far the program of {@link Backup#after} has copied the backup, by its exit codes.
     *
     * @param lag as {@link Backup#uploadLag}
     * @param since when that program was first given
     * @param reaches the latest moment that the copy can restore; empty if there is none
     * @param failingSince empty unless its last call failed
     * @param failure what was seen then
     */
    public record Upload(
            Duration lag, Instant since, Optional<Instant> reaches, Optional<Instant> failingSince, String failure) {}

    public BackupListing {
        periods = List.copyOf(periods);
        incidents = List.copyOf(incidents);
    }

    /** As {@link BackupState#find}. */
    public static Optional<BackupListing> find(Path folder) {
        return BackupFolder.isAbsent(folder) ? Optional.empty() : Optional.of(of(folder));
    }

    /** As {@link BackupState#of}. */
    public static BackupListing of(Path folder) {
        try {
            BackupFolder backup = BackupFolder.open(folder);
            return new BackupListing(
                    backup.state(),
                    backup.periods().stream()
                            .map(each -> new Period(
                                    each.first().time(),
                                    each.last().time(),
                                    each.first().keys(),
                                    each.last().keys(),
                                    each.bytes()))
                            .toList(),
                    backup.named().stream()
                            .flatMap(each -> Stream.ofNullable(each.incident())
                                    .map(incident -> new Incident(
                                            incident.time(),
                                            incident.what(),
                                            each.name(),
                                            each.moment().keys(),
                                            each.isPinned(),
                                            each.moment().time(),
                                            incident.candidate())))
                            .toList(),
                    backup.keep(),
                    UploadNote.read(folder)
                            .map(note -> new Upload(
                                    note.lag(),
                                    note.since(),
                                    Optional.ofNullable(note.reaches()),
                                    Optional.ofNullable(note.failingSince()),
                                    note.failure())));
        } catch (OperatorNeededException e) {
            throw e.forUser();
        }
    }
}
