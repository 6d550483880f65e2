package dev.lockstep.sync.internal.backup.recorder;

import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.backup.archive.BackupFolder;
import dev.lockstep.sync.internal.backup.archive.MomentLimits;
import dev.lockstep.sync.internal.backup.archive.MomentLog;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;

/** Adds an exact moment (a named restore point that is consistent across all shards) to a backup running in this or another process. */
public final class ExactMoment {
    private static final long POLL_MILLIS = 100;

    private ExactMoment() {}

    /** Returns when the disk has the moment, and all writes up to it. */
    public static void add(BackupSource source, Path folder, String name, Clock clock)
            throws IOException, RetryLaterException, InterruptedException {
        BackupFolder backup = BackupFolder.open(folder);
        long timeoutSeconds = MomentLimits.MAX_WRITE_DELAY.toSeconds();
        if (backup.latestTime()
                .filter(time -> Duration.between(time, clock.instant()).abs().toSeconds() < timeoutSeconds)
                .isEmpty()) {
            throw new SyncException("The backup in " + folder + " has no restore point from the last "
                    + timeoutSeconds
                    + " s, so it does not seem to be running. Start lockstep backup, and wait until it prints 'The"
                    + " backup is sound'");
        }
        if (backup.hasMomentNamed(name)) {
            throw new SyncException("The backup already has a restore point named '" + name + "'. Choose another name");
        }
        Path file;
        try (MomentSource momentSource = source.newMomentSource(clock)) {
            file = MomentLog.addNamed(folder, name, momentSource.captureExact(), /* incident= */ null);
        }
        Instant deadline = clock.instant().plusSeconds(timeoutSeconds);
        backup = backup.reopen();
        while (backup.namedMoments().stream().noneMatch(moment -> moment.name().equals(name))) {
            if (clock.instant().isAfter(deadline)) {
                Files.delete(file);
                throw new SyncException("Cannot create the restore point '" + name + "': the backup in " + folder
                        + " did not catch up with the source within " + timeoutSeconds + " s."
                        + " Check that lockstep backup is running with the same source, and try again");
            }
            Thread.sleep(POLL_MILLIS);
            backup = backup.reopen();
        }
        backup.force();
    }
}
