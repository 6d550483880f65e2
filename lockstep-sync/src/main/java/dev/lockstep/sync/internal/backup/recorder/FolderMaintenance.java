package dev.lockstep.sync.internal.backup.recorder;

import dev.lockstep.sync.internal.backup.archive.BackupFolder;
import dev.lockstep.sync.internal.backup.archive.ClosedFileUploader;
import dev.lockstep.sync.internal.backup.archive.FileId;
import dev.lockstep.sync.internal.backup.archive.MomentLog;
import dev.lockstep.sync.internal.backup.archive.Retention;
import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Maintains a backup folder in passes. Each pass updates the header's list of required files, compresses and uploads closed files, and
 * deletes expired moments and runs. One thread at a time may run passes.
 */
final class FolderMaintenance {
    private static final Duration CLOCK_SKEW_WARNING_THRESHOLD = Duration.ofMinutes(5);

    /** The room for writes that must remain on the disk, besides that for new snapshots. At most a tenth of the disk. */
    private static final long WRITE_RESERVE_BYTES = 1L << 30;

    /** Tells whether the disk has room for the backup to go on. */
    interface DiskCheck {
        boolean hasRoom(BackupFolder backup) throws IOException;
    }

    /** The runs that must not be deleted. */
    sealed interface Protection {
        /** While the source may have lost keys, and the moment before that loss is not named yet. */
        record AllRuns() implements Protection {}

        record ActiveRuns(Set<Path> beingWritten) implements Protection {}
    }

    private final ShardRecorder.Context context;
    private final MomentLog momentLog;
    private final boolean deletesExpired;
    private final DiskCheck disk;
    private volatile Protection protection = new Protection.AllRuns();
    /** How far this machine's clock is ahead of the source's, at least zero; null until the source has told its time. */
    private volatile @Nullable Duration clockAhead;
    /** Only this pass may delete. {@link #onSlowUpload} runs a pass in the middle of another, whose view is outdated from then on. */
    private @Nullable Pass latestPass;

    private Instant uploadedUntil = Instant.EPOCH;

    FolderMaintenance(ShardRecorder.Context context, MomentLog momentLog, boolean deletesExpired, DiskCheck disk) {
        this.disk = disk;
        this.context = context;
        this.momentLog = momentLog;
        this.deletesExpired = deletesExpired;
    }

    /** Any thread may call this. */
    void protect(Protection next) {
        protection = next;
    }

    /**
     * Sets how far this machine's clock is ahead of the source's. A moment expires only when it is old enough by both clocks, so nothing
     * expires before the first call. Any thread may call this.
     */
    void setClockSkew(Duration skew) {
        clockAhead = skew.isNegative() ? Duration.ZERO : skew;
        if (skew.abs().compareTo(CLOCK_SKEW_WARNING_THRESHOLD) > 0) {
            context.warnings()
                    .accept("The clock of this machine is "
                            + skew.abs().plusSeconds(30).toMinutes() + " minutes "
                            + (skew.isNegative() ? "behind" : "ahead of")
                            + " the source's. The timestamps of restore points may be wrong, but none will be deleted early."
                            + " Synchronize the clocks with NTP");
        }
    }

    /** Moments before this time expire. */
    private Instant retentionCutoff() {
        Duration ahead = clockAhead;
        return deletesExpired && ahead != null
                ? context.clock().instant().minus(ahead).minus(context.archive().retention())
                : Instant.EPOCH;
    }

    /** Runs a pass. If the upload fails, the files that are not uploaded stay beyond their expiry, as long as the disk has room. */
    void runOnce(ClosedFileUploader uploader) throws IOException, InterruptedException {
        uploadedUntil = uploader.uploadedUntil();
        Pass pass = new Pass();
        try {
            pass.updateHeader();
            uploader.compressAndUpload(pass.backup, pass.firstOpenId);
        } catch (IOException e) {
            pass.deleteExpired(uploadedUntil);
            throw e;
        }
        pass.deleteExpired(/* uploadedBefore= */ Instant.MAX);
    }

    /** Warns of a slow upload and deletes expired files, so that a hanging command does not fill the disk. */
    void onSlowUpload(String warning) throws IOException {
        context.warnings().accept(warning);
        Pass pass = new Pass();
        pass.updateHeader();
        pass.deleteExpired(uploadedUntil);
    }

    /** The {@link DiskCheck} of a real disk. A snapshot takes twice its size while it arrives. */
    static boolean hasRoom(BackupFolder backup) throws IOException {
        FileStore store = Files.getFileStore(backup.folder());
        return store.getUsableSpace()
                > 2 * backup.latestSnapshotBytes() + Math.min(WRITE_RESERVE_BYTES, store.getTotalSpace() / 10);
    }

    /** One pass over the folder. The folder is read last, so that no other field is newer than that view. */
    private final class Pass {
        private final Instant cutoff = retentionCutoff();
        /** Moment files with this or a later ID may still grow, so they are neither listed in the header nor uploaded. */
        private final FileId firstOpenId = momentLog.firstOpenFileId();

        private final Protection protectionAtStart = protection;
        private final BackupFolder backup = context.archive().read();

        Pass() {
            latestPass = this;
        }

        void updateHeader() throws IOException {
            Retention.updateHeader(context.archive(), backup, cutoff, firstOpenId);
        }

        /** @param uploadedBefore the data before this time has been uploaded */
        void deleteExpired(Instant uploadedBefore) throws IOException {
            if (latestPass != this || !(protectionAtStart instanceof Protection.ActiveRuns(Set<Path> protectedRuns))) {
                return;
            }
            Instant safeCutoff = cutoff.isBefore(uploadedBefore) ? cutoff : uploadedBefore;
            for (Path run : Retention.deleteExpired(backup, safeCutoff, protectedRuns)) {
                context.events().accept("Deleted the expired backup data in " + run);
            }
            if (safeCutoff.isBefore(cutoff)) {
                makeRoom(safeCutoff, protectedRuns);
            }
        }

        /** Deletes the oldest expired runs that are not uploaded. A full disk would stop the backup, which costs newer writes. */
        private void makeRoom(Instant safeCutoff, Set<Path> protectedRuns) throws IOException {
            for (Instant next : Retention.cutoffsBetween(backup, safeCutoff, cutoff)) {
                if (disk.hasRoom(backup)) {
                    return;
                }
                for (Path run : Retention.deleteExpired(context.archive().read(), next, protectedRuns)) {
                    String warning = "Deleted the expired backup data in " + run + " before it was uploaded, because"
                            + " the disk is nearly full. Repair the upload, or free disk space";
                    context.warnings().accept(warning);
                }
            }
        }
    }
}
