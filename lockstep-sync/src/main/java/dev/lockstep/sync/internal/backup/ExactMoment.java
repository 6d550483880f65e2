package dev.lockstep.sync.internal.backup;

import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.archive.BackupFolder;
import dev.lockstep.sync.internal.archive.MomentLimits;
import dev.lockstep.sync.internal.archive.MomentLog;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;

/** Adds an exact moment to a backup that is running, in this process or another. */
public final class ExactMoment {
    private static final long POLL_MILLIS = 100;

    private ExactMoment() {}

    /** Returns when the disk has the moment, and all writes up to it. */
    public static void add(BackupSource source, Path folder, String name, Clock clock)
            throws IOException, RetryLaterException, InterruptedException {
        BackupFolder backup = BackupFolder.open(folder);
        long seconds = MomentLimits.LONGEST_DELAY.toSeconds();
        if (backup.latestTime()
                .filter(time -> Duration.between(time, clock.instant()).abs().toSeconds() < seconds)
                .isEmpty()) {
            throw new SyncException("The backup in " + folder + " has no moment of the last " + seconds
                    + " s; expected a running one. Start lockstep backup, and wait until it is sound");
        }
        if (backup.hasName(name)) {
            throw new SyncException("The backup has a moment '" + name + "' already. Choose another name");
        }
        Path file;
        try (MomentSource moments = source.moments(clock)) {
            file = MomentLog.addNamed(folder, name, moments.exact(), null);
        }
        Instant until = clock.instant().plusSeconds(seconds);
        for (backup = backup.reopen();
                backup.named().stream().noneMatch(one -> one.name().equals(name));
                backup = backup.reopen()) {
            if (clock.instant().isAfter(until)) {
                Files.delete(file);
                throw new SyncException(
                        "The writes up to the moment '" + name + "' have not reached " + folder + " within " + seconds
                                + " s, so the moment is dropped. Check that the backup runs, with this source");
            }
            Thread.sleep(POLL_MILLIS);
        }
        backup.force();
    }
}
