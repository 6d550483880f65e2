package dev.lockstep.sync.internal.backup.recorder;

import dev.lockstep.sync.BackupState;
import dev.lockstep.sync.internal.backup.archive.BackupFolder;
import dev.lockstep.sync.internal.backup.archive.MomentLimits;
import java.time.Instant;
import java.util.HashSet;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Reports when a running backup becomes sound, and warns of stalls, damage and gaps. It is <em>healthy</em> if it has a recent restorable
 * moment, and <em>sound</em> if it also has no unreadable snapshot. Confined to one thread.
 */
final class BackupHealthReporter {

    private final Consumer<String> events;
    private final Consumer<String> warnings;
    private final Set<String> reportedDamage = new HashSet<>();
    private Instant gapsReportedUntil;
    private boolean wasSound;
    private boolean hasBeenSound;

    /** The latest restorable time when the backup stopped being healthy. */
    private @Nullable Instant stalledAt;

    BackupHealthReporter(Consumer<String> events, Consumer<String> warnings, Instant startedAt) {
        this.events = events;
        this.warnings = warnings;
        this.gapsReportedUntil = startedAt;
    }

    /**
     * @param latestRestorable the latest restorable time recorded by this process; null if there is none yet
     * @param snapshotPendingAt when a snapshot was last awaited; nothing is expected to be restorable before that
     */
    void update(BackupFolder backup, @Nullable Instant latestRestorable, Instant snapshotPendingAt, Instant now) {
        reportHealth(backup, latestRestorable, snapshotPendingAt, now);
        reportDamage(backup);
        if (latestRestorable != null) {
            reportGaps(backup, latestRestorable);
        }
    }

    private void reportHealth(
            BackupFolder backup, @Nullable Instant latestRestorable, Instant snapshotPendingAt, Instant now) {
        boolean isHealthy = latestRestorable != null
                && latestRestorable.plus(MomentLimits.MAX_WRITE_DELAY).isAfter(now);
        boolean isSound = isHealthy && backup.unreadableSnapshots().isEmpty();
        boolean advancesTooSlowly = stalledAt != null && !stalledAt.equals(latestRestorable);
        boolean isMomentExpected = latestRestorable != null
                || snapshotPendingAt.plus(MomentLimits.MAX_WRITE_DELAY).isBefore(now);
        if (isSound && !wasSound) {
            events.accept(
                    hasBeenSound
                            ? "The backup is sound: restore points are being recorded again, as of " + latestRestorable
                            : "The backup is sound: its first restore point has been written");
            hasBeenSound = true;
        } else if (!isHealthy && advancesTooSlowly) {
            warnings.accept("The backup lags behind the source by more than " + MomentLimits.MAX_WRITE_DELAY.toSeconds()
                    + " s. Check the network to the source, the lag of its replicas, and the disk");
        } else if (!isHealthy && isMomentExpected) {
            warnings.accept("The backup has had no complete restore point since "
                    + (latestRestorable != null ? latestRestorable : "it started"));
        }
        wasSound = isSound;
        if (isHealthy) {
            stalledAt = null;
        } else if (stalledAt == null) {
            stalledAt = latestRestorable;
        }
    }

    private void reportDamage(BackupFolder backup) {
        // Skip unreadable snapshots: the recorders warn of them, and no restore point depends on them.
        backup.unreadableSnapshots().values().forEach(message -> reportedDamage.add(message.toString()));
        for (String damage : backup.damage()) {
            if (reportedDamage.add(damage)) {
                warnings.accept(damage + ". Restore points that depend on this data are unusable");
            }
        }
    }

    private void reportGaps(BackupFolder backup, Instant latestRestorable) {
        for (BackupState.Gap gap : backup.gaps()) {
            if (gap.to().isAfter(gapsReportedUntil) && !gap.to().isAfter(latestRestorable)) {
                gapsReportedUntil = gap.to();
                warnings.accept(
                        "The backup has a gap from " + gap.from() + " to " + gap.to() + ", because " + gap.why());
            }
        }
    }
}
