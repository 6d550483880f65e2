package dev.lockstep.sync.internal.backup.recorder;

import dev.lockstep.sync.internal.backup.archive.BackupFolder;
import dev.lockstep.sync.internal.backup.archive.MomentLog;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;

/**
 * Closes a backup's open files so that they can be uploaded: periodically, after each snapshot, and after each moment named by a user or
 * for a key loss. It first closes the moment file, and the increments only once they have the writes up to its last moment. So the closed
 * files alone form a valid backup. Confined to one thread.
 */
final class FileRotation {
    /** A stalled shard must not delay the upload of the other shards' writes. */
    private static final Duration MAX_WAIT_FOR_WRITES = Duration.ofSeconds(10);

    private final MomentLog momentLog;
    private final RecorderGroup recorders;
    private final Duration interval;
    private Instant closedAt;
    /** True between the two steps: the moment file is closed, and the writes up to its last moment are still arriving. */
    private boolean waitsForWrites;
    /** The shards' current snapshot folders at the last rotation. A change means a new snapshot. */
    private List<Path> runsAtClose = List.of();

    private String lastMomentNameAtClose = "";

    /** @param maxUploadLag by how much an upload may be behind. A third of that time is left for the upload itself */
    FileRotation(MomentLog momentLog, RecorderGroup recorders, Duration maxUploadLag, Instant now) {
        this.momentLog = momentLog;
        this.recorders = recorders;
        this.interval = maxUploadLag.multipliedBy(2).dividedBy(3);
        this.closedAt = now;
    }

    void rotateIfDue(BackupFolder backup, Instant now) throws IOException {
        Duration elapsed = Duration.between(closedAt, now).abs();
        if (waitsForWrites) {
            if (hasWritesUpTo(backup, closedAt) || elapsed.compareTo(MAX_WAIT_FOR_WRITES) > 0) {
                recorders.requestRotation();
                waitsForWrites = false;
            }
            return;
        }
        String lastName = backup.namedMoments().stream()
                .map(BackupFolder.NamedMoment::name)
                .filter(FileRotation::triggersRotation)
                .reduce(lastMomentNameAtClose, (earlier, later) -> later);
        if (elapsed.compareTo(interval) > 0
                || !runsAtClose.equals(backup.latestRuns())
                || !lastMomentNameAtClose.equals(lastName)) {
            runsAtClose = backup.latestRuns();
            lastMomentNameAtClose = lastName;
            closedAt = now;
            waitsForWrites = true;
            momentLog.closeCurrentFile();
        }
    }

    /** If a later moment is restorable, every shard's writes up to this time have arrived. */
    private static boolean hasWritesUpTo(BackupFolder backup, Instant time) {
        return backup.latestTime().filter(time::isBefore).isPresent();
    }

    /** Every named moment does, except the routine ones of {@code --moment-every}, whose names begin with "auto-". */
    private static boolean triggersRotation(String momentName) {
        return !momentName.startsWith(MomentLog.AUTO_NAME_PREFIX + "-");
    }
}
