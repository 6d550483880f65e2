package dev.lockstep.sync.internal.backup;

import dev.lockstep.sync.BackupState;
import dev.lockstep.sync.internal.archive.BackupFolder;
import dev.lockstep.sync.internal.archive.MomentLimits;
import java.time.Instant;
import java.util.HashSet;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Tells the user when a running backup becomes sound, and when it is held up, is damaged or has a gap. Confined to one thread. */
final class SoundnessReport {

    private final Consumer<String> events;
    private final Consumer<String> warnings;
    private final Set<String> reportedDamage = new HashSet<>();
    private Instant gapsReportedUntil;
    private boolean wasSound;

    SoundnessReport(Consumer<String> events, Consumer<String> warnings, Instant began) {
        this.events = events;
        this.warnings = warnings;
        this.gapsReportedUntil = began;
    }

    /**
     * @param latest the time of this process's latest sound moment; null if it has none yet
     * @param unsettledAt when a snapshot was last awaited; no moment is expected before that
     */
    void update(BackupFolder backup, @Nullable Instant latest, Instant unsettledAt, Instant now) {
        boolean isSound =
                latest != null && latest.plus(MomentLimits.LONGEST_DELAY).isAfter(now);
        if (isSound && !wasSound) {
            events.accept("The backup is sound up to " + latest + ", and follows the source");
        } else if (!isSound
                && (latest != null
                        || unsettledAt.plus(MomentLimits.LONGEST_DELAY).isBefore(now))) {
            warnings.accept("The backup has had no sound moment since " + (latest != null ? latest : "its start"));
        }
        wasSound = isSound;
        for (String damage : backup.damage()) {
            if (reportedDamage.add(damage)) {
                warnings.accept(damage + ". The moments that need it cannot be restored");
            }
        }
        for (BackupState.Gap gap : backup.gaps()) {
            if (latest != null
                    && gap.to().isAfter(gapsReportedUntil)
                    && !gap.to().isAfter(latest)) {
                gapsReportedUntil = gap.to();
                warnings.accept(
                        "The backup has a gap from " + gap.from() + " to " + gap.to() + ", because " + gap.why());
            }
        }
    }
}
