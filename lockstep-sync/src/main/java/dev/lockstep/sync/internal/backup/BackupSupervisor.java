package dev.lockstep.sync.internal.backup;

import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.archive.Archive;
import dev.lockstep.sync.internal.archive.BackupFolder;
import dev.lockstep.sync.internal.archive.ClosedFiles;
import dev.lockstep.sync.internal.archive.MomentLimits;
import dev.lockstep.sync.internal.archive.MomentLog;
import dev.lockstep.sync.internal.archive.RecordedMoment;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.io.IOException;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.List;

/** Runs a {@code Backup}. It takes the moments, supervises the recorders, and tidies the folder, each on its own thread. */
public final class BackupSupervisor {
    private static final long SECOND = 1_000;

    /** How long {@code --once} waits while warnings keep coming. */
    private static final Duration LONGEST_TROUBLE = Duration.ofMinutes(5);

    private final BackupSource source;
    private final Archive archive;
    private final BackupOptions options;
    private final Clock clock;
    private final Instant began;
    private final BackupWarnings warnings;
    private final MomentLog momentLog;
    private final Incidents incidents;
    private final Recorders recorders;
    private final FileRotation rotation;
    private final Tidying tidying;
    private final ClosedFiles closedFiles;
    private final SoundnessReport report;

    /** When a recorder was last seen to wait for a snapshot, or to need a new one. */
    private Instant unsettledAt;

    public BackupSupervisor(BackupSource source, Archive archive, BackupOptions options, Clock clock)
            throws IOException {
        this.source = source;
        this.archive = archive;
        this.options = options;
        this.clock = clock;
        this.warnings = new BackupWarnings(options.listener::warning);
        this.began = clock.instant();
        this.report = new SoundnessReport(options.listener::event, this::warn, began);
        this.unsettledAt = began;

        this.momentLog = new MomentLog(archive);
        this.incidents = new Incidents(archive.read());
        Recorder.Context context = new Recorder.Context(
                archive, options.every, clock, incidents, source.names(), options.listener::event, this::warn);
        this.recorders = new Recorders(context, source.streams(clock));
        this.rotation = new FileRotation(momentLog, recorders, options.uploadLag, began);
        this.tidying = new Tidying(context, momentLog, options.deletes);
        this.closedFiles = new ClosedFiles(
                archive.folder(), options.packs, options.after, options.uploadLag, clock, tidying::delayed);
    }

    public void backUp(boolean once) throws IOException, InterruptedException {
        archive.lastRead()
                .latestTime()
                .filter(time -> time.isAfter(began.plusSeconds(1)))
                .ifPresent(
                        time -> options.listener.warning(
                                "The backup has moments up to " + time
                                        + ", which is in the future. Check the clock. The latest moment is the one that was taken last"));
        Thread moments = new Thread(this::takeMoments, "lockstep-moments");
        Thread tidy = new Thread(this::keepTidying, "lockstep-tidy");
        try (StalenessReport staleness = source.staleness(archive.folder())) {
            moments.start();
            for (long since = clock.millis(); !(supervise(staleness) && once); since = clock.millis()) {
                // Tidying must know the runs to spare, and must not upload an index that is being replaced.
                if (tidy.getState() == Thread.State.NEW && !recorders.areResuming()) {
                    tidy.start();
                }
                if (!moments.isAlive() || tidy.getState() == Thread.State.TERMINATED || recorders.hasOneDied()) {
                    throw new SyncException(
                            "A thread of the backup has failed with the error that is printed above. Start the backup again: it continues");
                }
                if (once && warnings.haveLasted(LONGEST_TROUBLE, clock.instant())) {
                    throw new SyncException(
                            "The backup was held up for five minutes, and has no new moment. Its warnings say why");
                }
                pause(once ? SECOND / 4 : SECOND, since);
            }
        } finally {
            Thread.interrupted(); // clears the flag, or the joins below would not wait
            for (Thread thread : List.of(moments, tidy)) {
                thread.interrupt();
                thread.join();
            }
            recorders.endAll();
            if (!once) {
                tryTidying(this::finish);
            }
        }
        finish();
    }

    /** Puts the last moments on the disk, and hands the last files on. */
    private void finish() throws IOException, InterruptedException {
        momentLog.close();
        BackupFolder backup = archive.read();
        backup.force(); // a recorder that has failed has not closed its increment
        incidents.nameMomentsBefore(backup, Instant.MAX, options.listener::warning);
        tidying.spare(recorders.runs(), backup.latestOf(archive.session()).isEmpty());
        tidying.tidy(closedFiles);
    }

    /** Each round reads all indexes of the folder. So it pauses ten times as long as the round took, up to ten seconds. */
    private void pause(long leastMillis, long roundBegan) throws InterruptedException {
        Thread.sleep(Math.max(leastMillis, Math.min(10 * SECOND, 10 * (clock.millis() - roundBegan))));
    }

    /** One round. Returns whether this process has a sound moment that is later than all snapshots that were due. */
    private boolean supervise(StalenessReport staleness) throws InterruptedException {
        BackupFolder backup;
        try {
            backup = archive.read();
        } catch (OperatorNeededException e) {
            warn(String.valueOf(e.getMessage()));
            return false;
        }
        recorders.follow(source.shards(), backup);
        Instant now = clock.instant();
        Instant latest = backup.latestOf(archive.session()).orElse(null);
        report.update(backup, latest, unsettledAt, now);
        closeAndNameMoments(backup, now);
        boolean awaitsFirstMoment =
                latest == null && began.plus(MomentLimits.LONGEST_DELAY).isAfter(now);
        tidying.spare(recorders.runs(), incidents.hasUnnamed() || awaitsFirstMoment);
        unsettledAt = recorders.areSettled() && !unsettledAt.isAfter(now) ? unsettledAt : now;
        return staleness.update(latest, now) && latest != null && latest.isAfter(unsettledAt);
    }

    /** Closes the file of moments if that is due, and names the moments before incidents. */
    private void closeAndNameMoments(BackupFolder backup, Instant now) throws InterruptedException {
        try {
            rotation.closeIfDue(backup, now);
            incidents.nameMomentsBefore(backup, now, options.listener::warning);
        } catch (IOException e) {
            if (Thread.interrupted()) {
                throw new InterruptedException();
            }
            warn("The moments of the backup cannot be written: " + e.getMessage());
        }
    }

    private void warn(String text) {
        warnings.add(text, clock.instant());
    }

    private void takeMoments() {
        Instant lastExact = began;
        try (MomentSource moments = source.moments(clock)) {
            while (true) {
                try {
                    RecordedMoment moment = moments.nextByClock();
                    tidying.clockIsAhead(moments.clockAhead(moment));
                    incidents.see(moment);
                    momentLog.add(moment);
                    if (options.momentEvery != null
                            && Duration.between(lastExact, moment.time()).abs().compareTo(options.momentEvery) >= 0) {
                        lastExact = moment.time();
                        addExact(moments);
                    }
                } catch (RetryLaterException | IOException | RuntimeException e) {
                    if (Thread.interrupted()) {
                        return;
                    }
                    momentLog.miss(String.valueOf(e.getMessage()));
                    warn("The backup has no moment for now, because " + e.getMessage());
                }
            }
        } catch (InterruptedException e) {
            // the backup ends
        }
    }

    private void addExact(MomentSource moments) throws InterruptedException {
        try {
            RecordedMoment moment = moments.exact();
            MomentLog.addNamed(archive.folder(), MomentLog.nameOf(MomentLog.AUTO, moment.time()), moment, null);
        } catch (RetryLaterException | IOException | OperatorNeededException e) {
            warn("An exact moment is left out, because " + e.getMessage());
        }
    }

    private void keepTidying() {
        try {
            while (true) {
                long since = clock.millis();
                pause(tryTidying(() -> tidying.tidy(closedFiles)) ? 2 * SECOND : 15 * SECOND, since);
            }
        } catch (InterruptedException e) {
            // the backup ends
        }
    }

    private interface Step {
        void run() throws IOException, InterruptedException;
    }

    private boolean tryTidying(Step step) throws InterruptedException {
        try {
            step.run();
            return true;
        } catch (IOException | OperatorNeededException e) {
            if (Thread.interrupted()) {
                throw new InterruptedException();
            }
            warn("A file of the backup could not be deleted, packed or handed on: " + e.getMessage());
            return false;
        }
    }
}
