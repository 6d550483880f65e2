package dev.lockstep.sync;

import static dev.lockstep.sync.internal.archive.BackupFolder.LONGEST_DELAY;

import dev.lockstep.sync.internal.archive.Archive;
import dev.lockstep.sync.internal.archive.BackupFolder;
import dev.lockstep.sync.internal.archive.ClosedFiles;
import dev.lockstep.sync.internal.archive.Moment;
import dev.lockstep.sync.internal.archive.MomentLog;
import dev.lockstep.sync.internal.archive.Retention;
import dev.lockstep.sync.internal.backup.MomentSource;
import dev.lockstep.sync.internal.backup.Recorder;
import dev.lockstep.sync.internal.backup.Recorders;
import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;

/** One run of a {@link Backup}: it takes the moments, looks after the recorders, and tidies the folder, each on its own thread. */
final class BackupRun {

    private static final long SECOND = 1_000;
    private static final Duration PATIENCE = Duration.ofMinutes(5);
    private static final DateTimeFormatter AUTO = DateTimeFormatter.ofPattern(
                    "'auto-'uuuuMMdd'T'HHmmss'Z'", Locale.ROOT)
            .withZone(ZoneOffset.UTC);

    private final BackupSource source;
    private final Path folder;
    private final Backup.Choices choices;
    private final Clock clock;
    private final Instant began;
    private final BackupWarnings warnings;
    private final Set<String> reportedDamage = new HashSet<>();
    private volatile Set<Path> written = Set.of();
    private Instant reportedGap;
    private Instant unsettledAt;
    private boolean sound;

    BackupRun(BackupSource source, Path folder, Backup.Choices choices, Clock clock) {
        this.source = source;
        this.folder = folder;
        this.choices = choices;
        this.clock = clock;
        this.warnings = new BackupWarnings(choices.listener::warning);
        this.began = clock.instant();
        this.reportedGap = began;
        this.unsettledAt = began;
    }

    void backUp(boolean once) throws IOException, RetryLaterException, InterruptedException {
        try (Archive archive = source.open(folder)) {
            Recorders recorders = new Recorders(
                    new Recorder.Context(archive, choices.every, clock, choices.listener::event, this::warn),
                    source.streams(clock));
            ClosedFiles closed = new ClosedFiles(archive.folder(), choices.packs, choices.after);
            Thread moments = new Thread(this::takeMoments, "lockstep-moments");
            Thread tidying = new Thread(() -> keepTidying(archive, closed), "lockstep-tidy");
            try {
                moments.start();
                for (long since = clock.millis(); !(turn(archive, recorders) && once); since = clock.millis()) {
                    if (tidying.getState() == Thread.State.NEW) { // only now are the runs known that it must spare
                        tidying.start();
                    }
                    if (!moments.isAlive() || tidying.getState() == Thread.State.TERMINATED || recorders.hasOneDied()) {
                        throw new SyncException(
                                "A thread of the backup has failed with the error that is printed above. Start the backup again: it continues");
                    }
                    if (once && warnings.haveLasted(PATIENCE, clock.instant())) {
                        throw new SyncException(
                                "The backup was held up for five minutes, and has no new moment. Its warnings say why");
                    }
                    rest(once ? SECOND / 4 : SECOND, since);
                }
            } finally {
                Thread.interrupted(); // each step below must be waited for
                for (Thread thread : List.of(moments, tidying)) {
                    thread.interrupt();
                    thread.join();
                }
                recorders.endAll();
                if (!once) {
                    tryToTidy(archive, closed);
                }
            }
            tidy(archive, closed);
        }
    }

    /** Each turn reads what describes the whole folder, so a large one gets fewer turns. */
    private void rest(long leastMillis, long turnBegan) throws InterruptedException {
        Thread.sleep(Math.max(leastMillis, Math.min(10 * SECOND, 10 * (clock.millis() - turnBegan))));
    }

    /** Returns whether the folder has a sound moment that is later than the start, and than the snapshots that were due then. */
    private boolean turn(Archive archive, Recorders recorders) throws InterruptedException {
        BackupFolder backup;
        try {
            backup = BackupFolder.open(archive.folder());
        } catch (OperatorNeededException e) {
            warn(String.valueOf(e.getMessage()));
            return false;
        }
        recorders.turn(source.shards(), backup);
        written = recorders.runs();
        Instant latest = backup.latestTime().orElse(Instant.EPOCH);
        boolean isSound =
                (sound || latest.isAfter(began)) && latest.plus(LONGEST_DELAY).isAfter(clock.instant());
        if (isSound && !sound) {
            choices.listener.event("The backup is sound up to " + latest + ", and follows the source");
        } else if (!isSound
                && (latest.isAfter(began) || unsettledAt.plus(LONGEST_DELAY).isBefore(clock.instant()))) {
            warn("The backup has had no sound moment since " + (latest.isAfter(began) ? latest : "its start"));
        }
        sound = isSound;
        for (String damage : backup.damage()) {
            if (reportedDamage.add(damage)) {
                warn(damage + ". The moments that need it cannot be restored");
            }
        }
        for (BackupFolder.Gap gap : backup.gaps()) {
            if (gap.to().isAfter(reportedGap) && !gap.to().isAfter(latest)) {
                reportedGap = gap.to();
                warn("The backup has a gap from " + gap.from() + " to " + gap.to() + ", because " + gap.why());
            }
        }
        unsettledAt = recorders.areSettled() ? unsettledAt : clock.instant();
        return latest.isAfter(unsettledAt);
    }

    private void warn(String text) {
        warnings.add(text, clock.instant());
    }

    private void takeMoments() {
        MomentLog log = new MomentLog(folder);
        Instant lastExact = began;
        try (MomentSource moments = source.moments(clock)) {
            while (true) {
                try {
                    Moment moment = moments.nextByClock();
                    log.add(moment);
                    if (choices.momentEvery != null && !moment.time().isBefore(lastExact.plus(choices.momentEvery))) {
                        lastExact = moment.time();
                        addExact(moments);
                    }
                } catch (RetryLaterException | IOException | RuntimeException e) {
                    log.miss(String.valueOf(e.getMessage()));
                    warn("The backup has no moment for now, because " + e.getMessage());
                }
            }
        } catch (InterruptedException e) {
            // the backup ends
        }
    }

    private void addExact(MomentSource moments) throws InterruptedException {
        try {
            Moment moment = moments.exact();
            MomentLog.addExact(folder, AUTO.format(moment.time()), moment);
        } catch (RetryLaterException | IOException | OperatorNeededException e) {
            warn("An exact moment is left out, because " + e.getMessage());
        }
    }

    private void keepTidying(Archive archive, ClosedFiles closed) {
        try {
            while (true) {
                long since = clock.millis();
                rest(tryToTidy(archive, closed) ? 2 * SECOND : 15 * SECOND, since);
            }
        } catch (InterruptedException e) {
            // the backup ends
        }
    }

    private boolean tryToTidy(Archive archive, ClosedFiles closed) throws InterruptedException {
        try {
            tidy(archive, closed);
            return true;
        } catch (IOException | OperatorNeededException e) {
            if (Thread.interrupted()) {
                throw new InterruptedException();
            }
            warn("A file of the backup could not be deleted, packed or handed on: " + e.getMessage());
            return false;
        }
    }

    /** Hands files on before it deletes any. If that fails, it still deletes, or the disk would fill up. */
    private void tidy(Archive archive, ClosedFiles closed) throws IOException, InterruptedException {
        Instant horizon = clock.instant().minus(choices.keep);
        Set<Path> spared = written;
        BackupFolder backup = BackupFolder.open(archive.folder());
        try {
            closed.turn(backup);
        } catch (IOException e) {
            Retention.apply(backup, horizon, spared)
                    .forEach(run -> warn("No kept moment needs " + run
                            + ", so it was deleted, perhaps before all its files were handed on"));
            throw e;
        }
        Retention.apply(backup, horizon, spared)
                .forEach(run -> choices.listener.event("No kept moment needs " + run + ", so it was deleted"));
    }

    void addMoment(String name) throws IOException, RetryLaterException, InterruptedException {
        if (BackupFolder.open(folder)
                .latestTime()
                .filter(time -> time.plus(LONGEST_DELAY).isAfter(began))
                .isEmpty()) {
            throw new SyncException(
                    "The backup in " + folder + " has no moment of the last " + LONGEST_DELAY.toSeconds()
                            + " s; expected a running one. Start lockstep backup, and wait until it is sound");
        }
        Path file = MomentLog.exact(folder, name);
        if (Files.exists(file)) {
            throw new SyncException("The backup has a moment '" + name + "' already. Choose another name");
        }
        try (MomentSource moments = source.moments(clock)) {
            MomentLog.addExact(folder, name, moments.exact());
        }
        Instant until = clock.instant().plus(LONGEST_DELAY);
        while (!BackupFolder.open(folder).exactMoments().containsKey(name)) {
            if (clock.instant().isAfter(until)) {
                Files.delete(file);
                throw new SyncException("The writes up to the moment '" + name + "' have not reached " + folder
                        + " within " + LONGEST_DELAY.toSeconds()
                        + " s, so the moment is dropped. Check that the backup runs, with this source");
            }
            Thread.sleep(SECOND / 10);
        }
    }
}
