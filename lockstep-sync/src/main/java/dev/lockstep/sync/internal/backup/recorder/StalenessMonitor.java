package dev.lockstep.sync.internal.backup.recorder;

import dev.lockstep.sync.BackupListener;
import dev.lockstep.sync.internal.backup.archive.StaleMarkerFile;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.source.AbandonmentWatcher;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Objects;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Maintains a backup's {@link StaleMarkerFile}. A backup is stale if its source no longer gets the application's writes: the application
 * uses another primary, another server has taken the source's address, a cut-over has closed the source, or it is the target of a sync that
 * has stopped. The backup continues regardless, since other clients may still write there. Confined to one thread.
 */
final class StalenessMonitor implements AutoCloseable {

    /** Notices that the application uses another primary than the one that is backed up. */
    private final AbandonmentWatcher abandonment;

    private final StoppedCopyDetector stoppedCopyDetector;
    private final ClosedSourceDetector closedSourceDetector;
    private final Path folder;
    private final BackupListener listener;

    /** Separate from the supervisor's warnings, where a persistent warning means that the backup is stalled. */
    private final BackupWarnings warnings;

    /** Since when the source is known not to be stale: MIN if it has never been in doubt, and null while it is or may be stale. */
    private @Nullable Instant freshSince = Instant.MIN;

    StalenessMonitor(ServerAccess source, Path folder, BackupListener listener, LongSupplier nanoClock) {
        this.abandonment = AbandonmentWatcher.start(source, "backup", nanoClock);
        this.stoppedCopyDetector = new StoppedCopyDetector(source, listener::event);
        this.closedSourceDetector = new ClosedSourceDetector(source);
        this.folder = folder;
        this.listener = listener;
        this.warnings = new BackupWarnings(listener::warning);
    }

    /**
     * Writes the marker if the backup is stale. Deletes it once there is a restore point from after the source was found fresh again.
     *
     * @param latestRestorable the latest restorable time recorded by this process; null if there is none yet
     * @param replacedReason null unless another server has replaced the source
     * @return false while a sync may be restarting, or no restore point has been recorded since the source became fresh
     */
    boolean update(@Nullable Instant latestRestorable, @Nullable String replacedReason, Instant now)
            throws InterruptedException {
        String reason = Stream.of(
                        stoppedCopyDetector.poll(now),
                        closedSourceDetector.poll(now),
                        Objects.toString(abandonment.problem(), null),
                        replacedReason)
                .filter(Objects::nonNull)
                .findFirst()
                .orElse(null);
        try {
            if (reason != null) {
                freshSince = null;
                warnings.add("The backup is stale: " + reason, now);
                StaleMarkerFile.write(folder, reason);
                return true;
            }
            // A running sync renews a lease in its target. If that lease has only just gone missing, the sync may be
            // restarting. In that case, or if the source has not responded, the marker stays as it is.
            boolean mayBeRestarting = stoppedCopyDetector.isLeaseMissing();
            if (mayBeRestarting || !stoppedCopyDetector.hasResponded()) {
                freshSince = null;
                return !mayBeRestarting;
            }
            freshSince = freshSince == null || freshSince.isAfter(now) ? now : freshSince;
            if (latestRestorable == null || !latestRestorable.isAfter(freshSince)) {
                return false; // a restore would still choose a stale moment
            }
            if (StaleMarkerFile.delete(folder)) {
                listener.event("The backup is no longer stale");
            }
        } catch (IOException e) {
            if (Thread.interrupted()) {
                throw new InterruptedException();
            }
            warnings.add("Cannot update the file that marks the backup as stale: " + e + ". Check the disk", now);
        }
        return true;
    }

    @Override
    public void close() {
        abandonment.close();
        stoppedCopyDetector.close();
        closedSourceDetector.close();
    }
}
