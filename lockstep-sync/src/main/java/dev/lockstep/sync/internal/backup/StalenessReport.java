package dev.lockstep.sync.internal.backup;

import dev.lockstep.sync.BackupListener;
import dev.lockstep.sync.internal.archive.StaleNote;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.source.AbandonmentWatcher;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the folder's {@link StaleNote} up to date. The backup goes on taking moments of a stale source, since other clients may still
 * write there. Confined to one thread.
 */
final class StalenessReport implements AutoCloseable {

    private final AbandonmentWatcher abandonment;
    private final StoppedCopyDetector copies;
    private final Path folder;
    private final BackupListener listener;

    /** Not those of the supervisor, which take a lasting warning for a backup that is held up. */
    private final BackupWarnings warnings;

    /** Since when the source has been seen to be current; null while it is not. */
    private @Nullable Instant currentSince = Instant.MIN;

    /** @param clock monotonic nanoseconds */
    StalenessReport(ServerAccess source, Path folder, BackupListener listener, LongSupplier clock) {
        this.abandonment = AbandonmentWatcher.start(source, "backup", clock);
        this.copies = new StoppedCopyDetector(source, listener::event);
        this.folder = folder;
        this.listener = listener;
        this.warnings = new BackupWarnings(listener::warning);
    }

    /**
     * @param latest the time of this process's latest sound moment; null if it has none yet
     * @return false if the verdict is still pending
     */
    boolean update(@Nullable Instant latest, Instant now) throws InterruptedException {
        String stopped = copies.poll(now);
        String reason = stopped != null ? stopped : abandonment.problem();
        try {
            if (reason != null) {
                currentSince = null;
                warnings.add("The backup is stale: " + reason, now);
                StaleNote.write(folder, reason);
                return true;
            }
            if (copies.isLeaseMissing() || !copies.hasAnswered()) {
                currentSince = null;
                return !copies.isLeaseMissing();
            }
            currentSince = currentSince == null || currentSince.isAfter(now) ? now : currentSince;
            if (latest == null || !latest.isAfter(currentSince)) {
                return false; // a restore would still choose a stale moment
            }
            if (StaleNote.delete(folder)) {
                listener.event("The backup is no longer stale");
            }
        } catch (IOException e) {
            if (Thread.interrupted()) {
                throw new InterruptedException();
            }
            warnings.add("The folder cannot record whether the backup is stale: " + e + ". Check its disk", now);
        }
        return true;
    }

    @Override
    public void close() {
        abandonment.close();
        copies.close();
    }
}
