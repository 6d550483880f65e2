package dev.lockstep.sync.internal.backup;

import dev.lockstep.sync.internal.archive.BackupFolder;
import dev.lockstep.sync.internal.archive.MomentLog;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;

/**
 * Closes the file of moments, and then the increments that hold them, so that the closed files alone are a backup. It does so at
 * intervals, after each snapshot, and after each moment that a person or an incident has named. Confined to one thread.
 */
final class FileRotation {
    /** A shard that is held up must not keep the writes of the others from the upload. */
    private static final Duration LONGEST_WAIT = Duration.ofSeconds(10);

    private final MomentLog log;
    private final Recorders recorders;
    private final Duration every;
    private Instant closedAt;
    private boolean waitsForWrites;
    private List<Path> runsAtClose = List.of();
    private String nameAtClose = "";

    /** @param lag by how much an upload may be behind. A third of that time is left for the upload itself */
    FileRotation(MomentLog log, Recorders recorders, Duration lag, Instant now) {
        this.log = log;
        this.recorders = recorders;
        this.every = lag.multipliedBy(2).dividedBy(3);
        this.closedAt = now;
    }

    void closeIfDue(BackupFolder backup, Instant now) throws IOException {
        Duration passed = Duration.between(closedAt, now).abs();
        if (waitsForWrites) {
            if (backup.latestTime().filter(closedAt::isBefore).isPresent() || passed.compareTo(LONGEST_WAIT) > 0) {
                recorders.closeIncrements();
                waitsForWrites = false;
            }
            return;
        }
        String lastName = backup.named().stream()
                .map(BackupFolder.Named::name)
                .filter(one -> !one.startsWith(MomentLog.AUTO + "-"))
                .reduce(nameAtClose, (earlier, later) -> later);
        if (passed.compareTo(every) > 0 || !runsAtClose.equals(backup.latestRuns()) || !nameAtClose.equals(lastName)) {
            runsAtClose = backup.latestRuns();
            nameAtClose = lastName;
            closedAt = now;
            waitsForWrites = true;
            log.close();
        }
    }
}
