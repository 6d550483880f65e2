package dev.lockstep.sync.internal.backup.recorder;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.backup.archive.BackupArchive;
import dev.lockstep.sync.internal.backup.archive.BackupFolder;
import dev.lockstep.sync.internal.backup.archive.ClosedFileUploader;
import dev.lockstep.sync.internal.backup.archive.MomentLimits;
import dev.lockstep.sync.internal.backup.archive.MomentLog;
import dev.lockstep.sync.internal.backup.archive.RecordedMoment;
import dev.lockstep.sync.internal.backup.archive.ReplacementDetector;
import dev.lockstep.sync.internal.backup.recorder.FolderMaintenance.Protection;
import dev.lockstep.topology.internal.FileText;
import java.io.IOException;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.List;

/**
 * The main loop of a backup. The calling thread supervises the recorders, each of which writes one shard's run on its own thread. The
 * moment thread records a moment every second. The maintenance thread compresses, uploads and deletes files.
 */
public final class BackupSupervisor {
    private static final long SECOND_MILLIS = 1_000;

    /** How long {@code --once} waits while warnings keep coming. */
    private static final Duration STALL_TIMEOUT = Duration.ofMinutes(5);

    private final BackupSource source;
    private final BackupArchive archive;
    private final BackupOptions options;
    private final Clock clock;
    private final Instant startedAt;
    private final BackupWarnings warnings;
    private final MomentLog momentLog;
    private final IncidentTracker incidents;
    private final ReplacementDetector replacements;
    private final RecorderGroup recorders;
    private final FileRotation rotation;
    private final FolderMaintenance maintenance;
    private final ClosedFileUploader uploader;
    private final BackupHealthReporter healthReporter;

    /** When a recorder was last seen to wait for a snapshot, or to need a new one. */
    private Instant snapshotPendingAt;

    public BackupSupervisor(BackupSource source, BackupArchive archive, BackupOptions options, Clock clock)
            throws IOException {
        this.source = source;
        this.archive = archive;
        this.options = options;
        this.clock = clock;
        this.warnings = new BackupWarnings(options.listener::warning);
        this.startedAt = clock.instant();
        this.healthReporter = new BackupHealthReporter(options.listener::event, this::warn, startedAt);
        this.snapshotPendingAt = startedAt;

        this.momentLog = new MomentLog(archive);
        this.incidents = new IncidentTracker(archive.read());
        this.replacements = new ReplacementDetector(archive.lastRead());
        ShardRecorder.Context context = new ShardRecorder.Context(
                archive,
                options.snapshotInterval,
                clock,
                incidents,
                source.newCommandResolver(),
                options.listener::event,
                this::warn);
        this.recorders = new RecorderGroup(context, source.newPsyncSources(clock));
        this.rotation = new FileRotation(momentLog, recorders, options.maxUploadLag, startedAt);
        this.maintenance =
                new FolderMaintenance(context, momentLog, options.deletesExpired, FolderMaintenance::hasRoom);
        this.uploader = new ClosedFileUploader(
                archive.folder(),
                options.compresses,
                options.uploadCommand,
                options.maxUploadLag,
                clock,
                maintenance::onSlowUpload);
    }

    /** Runs the backup until the thread is interrupted or, with {@code once}, until a new moment is restorable. */
    public void backUp(boolean once) throws IOException, InterruptedException {
        archive.lastRead()
                .latestTime()
                .filter(time -> time.isAfter(startedAt.plusSeconds(1)))
                .ifPresent(time -> options.listener.warning("The backup has restore points up to " + time
                        + ", which is in the future. Check the system clock. Restores still default to the most recently"
                        + " recorded restore point"));
        Thread momentThread = Thread.ofPlatform().name("lockstep-moments").unstarted(this::runMomentLoop);
        Thread maintenanceThread = Thread.ofPlatform().name("lockstep-tidy").unstarted(this::runMaintenanceLoop);
        try (StalenessMonitor staleness = source.newStalenessMonitor(archive.folder())) {
            momentThread.start();
            while (true) {
                long startMillis = clock.millis();
                boolean isUpToDate = supervise(staleness);
                if (once && isUpToDate) {
                    break;
                }
                // Maintenance must know the active runs, and must not upload an index that is being replaced.
                if (maintenanceThread.getState() == Thread.State.NEW && !recorders.isAnyResuming()) {
                    maintenanceThread.start();
                }
                if (!momentThread.isAlive()
                        || maintenanceThread.getState() == Thread.State.TERMINATED
                        || recorders.hasAnyDied()) {
                    throw new SyncException(
                            "A backup thread failed with the error printed above. Restart the backup to resume it");
                }
                if (once) {
                    throwIfStuck();
                }
                sleepAfterIteration(once ? SECOND_MILLIS / 4 : SECOND_MILLIS, startMillis);
            }
        } finally {
            Thread.interrupted(); // clears the flag, or the joins below would not wait
            for (Thread thread : List.of(momentThread, maintenanceThread)) {
                thread.interrupt();
                thread.join();
            }
            recorders.stopAll();
            // A continuous backup leaves the loop only by an exception, so it never reaches the finish() below.
            if (!once) {
                tryMaintenance(this::finish);
            }
        }
        detectReplacement();
        finish();
    }

    /** A continuous backup keeps retrying in these cases, but {@code --once} gives up. */
    private void throwIfStuck() {
        if (recorders.hasAnyUnreadableData()) {
            throw new SyncException("The backup failed, because Lockstep could not restore what the source has sent."
                    + " The earlier restore points are kept. See the warning above for the cause");
        }
        if (warnings.havePersistedFor(STALL_TIMEOUT, clock.instant())) {
            throw new SyncException(
                    "The backup failed: no new restore point was recorded for five minutes. See the earlier"
                            + " warnings for the cause");
        }
    }

    /** Pins the last moment of the source if a server with other data has taken its address. */
    private void detectReplacement() throws IOException, InterruptedException {
        replacements.check(archive.lastRead(), source.primaries(), options.listener::warning);
    }

    /** Syncs the last moments to disk, and uploads the last files. */
    private void finish() throws IOException, InterruptedException {
        momentLog.closeCurrentFile();
        BackupFolder backup = archive.read();
        backup.force(); // a failed recorder has not closed its AOF file
        // Instant.MAX makes all pending incidents due.
        incidents.recordDueIncidents(backup, Instant.MAX, options.listener::warning);
        boolean hasRecordedMoment =
                backup.latestTimeOfSession(archive.sessionId()).isPresent();
        maintenance.protect(
                hasRecordedMoment ? new Protection.ActiveRuns(recorders.activeRuns()) : new Protection.AllRuns());
        maintenance.runOnce(uploader);
    }

    /** Sleeps ten times as long as the iteration took, from {@code minMillis} up to 10 s: reading all indexes of a folder can be costly. */
    private void sleepAfterIteration(long minMillis, long startMillis) throws InterruptedException {
        Thread.sleep(Math.max(minMillis, Math.min(10 * SECOND_MILLIS, 10 * (clock.millis() - startMillis))));
    }

    /**
     * Runs one iteration: starts and stops recorders, reports health and staleness, rotates files, and updates which runs must be kept.
     * Returns whether the backup is up to date: it has a restorable moment after all due snapshots, and it is known whether it is stale.
     */
    private boolean supervise(StalenessMonitor staleness) throws InterruptedException {
        BackupFolder backup;
        try {
            backup = archive.read();
        } catch (OperatorNeededException e) {
            warn(String.valueOf(e.getMessage()));
            return false;
        }
        recorders.reconcile(source.shards(), backup);
        Instant now = clock.instant();
        Instant latest = backup.latestTimeOfSession(archive.sessionId()).orElse(null);
        healthReporter.update(backup, latest, snapshotPendingAt, now);
        rotateAndRecordIncidents(backup, now);
        boolean awaitsFirstMoment =
                latest == null && startedAt.plus(MomentLimits.MAX_WRITE_DELAY).isAfter(now);
        // Delete nothing while the moment before a key loss has no name, or before a first moment could reveal a loss.
        maintenance.protect(
                incidents.hasUnnamedLoss() || awaitsFirstMoment
                        ? new Protection.AllRuns()
                        : new Protection.ActiveRuns(recorders.activeRuns()));
        boolean wasClockSetBack = snapshotPendingAt.isAfter(now);
        if (!recorders.haveCurrentSnapshots() || wasClockSetBack) {
            snapshotPendingAt = now;
        }
        String replacedReason = ReplacementDetector.staleReason(backup).orElse(null);
        boolean isStalenessKnown = staleness.update(latest, replacedReason, now);
        return isStalenessKnown && latest != null && latest.isAfter(snapshotPendingAt);
    }

    private void rotateAndRecordIncidents(BackupFolder backup, Instant now) throws InterruptedException {
        try {
            rotation.rotateIfDue(backup, now);
            incidents.recordDueIncidents(backup, now, options.listener::warning);
        } catch (IOException e) {
            if (Thread.interrupted()) {
                throw new InterruptedException();
            }
            warn("Cannot write the backup's restore points: " + FileText.describeWithPath(e));
        }
    }

    private void warn(String text) {
        warnings.add(text, clock.instant());
    }

    private void runMomentLoop() {
        Instant lastExact = startedAt;
        try (MomentSource momentSource = source.newMomentSource(clock)) {
            while (true) {
                try {
                    RecordedMoment moment = momentSource.captureNextPeriodic();
                    maintenance.setClockSkew(momentSource.clockSkew(moment));
                    incidents.onMoment(moment);
                    momentLog.add(moment);
                    if (options.exactMomentInterval != null
                            && Duration.between(lastExact, moment.time()).abs().compareTo(options.exactMomentInterval)
                                    >= 0) {
                        lastExact = moment.time();
                        recordExactMoment(momentSource);
                    }
                } catch (RetryLaterException | IOException | RuntimeException e) {
                    if (Thread.interrupted()) {
                        return;
                    }
                    momentLog.recordGap(String.valueOf(e.getMessage()));
                    warn("The backup cannot record a restore point (will retry), because " + reasonOf(e));
                }
            }
        } catch (InterruptedException e) {
            // the backup ends
        }
    }

    /** Records a moment that is consistent across shards, by pausing writes briefly. */
    private void recordExactMoment(MomentSource momentSource) throws InterruptedException {
        try {
            RecordedMoment moment = momentSource.captureExact();
            String name = MomentLog.timestampedName(MomentLog.AUTO_NAME_PREFIX, moment.time());
            MomentLog.addNamed(archive.folder(), name, moment, /* incident= */ null);
        } catch (RetryLaterException | IOException | OperatorNeededException e) {
            warn("Skipped a restore point scheduled by --moment-every, because " + reasonOf(e));
        }
    }

    private void runMaintenanceLoop() {
        try {
            while (true) {
                tryMaintenance(this::detectReplacement);
                long startMillis = clock.millis();
                boolean succeeded = tryMaintenance(() -> maintenance.runOnce(uploader));
                sleepAfterIteration(succeeded ? 2 * SECOND_MILLIS : 15 * SECOND_MILLIS, startMillis);
            }
        } catch (InterruptedException e) {
            // the backup ends
        }
    }

    private interface Step {
        void run() throws IOException, InterruptedException;
    }

    /** Returns whether the step succeeded. A failure becomes a warning. */
    private boolean tryMaintenance(Step step) throws InterruptedException {
        try {
            step.run();
            return true;
        } catch (IOException | OperatorNeededException e) {
            if (Thread.interrupted()) {
                throw new InterruptedException();
            }
            warn("Cannot delete, compress or upload a backup file: " + FileText.describeWithPath(e));
            return false;
        }
    }

    /** Returns why a restore point was not recorded, as a clause that can follow "because". */
    private static String reasonOf(Exception failure) {
        String text = FileText.describeWithPath(failure);
        return failure instanceof IOException ? "the backup directory could not be written (" + text + ")" : text;
    }
}
