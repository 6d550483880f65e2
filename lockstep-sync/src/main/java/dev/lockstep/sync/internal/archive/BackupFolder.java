package dev.lockstep.sync.internal.archive;

import dev.lockstep.sync.BackupState;
import dev.lockstep.sync.BackupState.Gap;
import dev.lockstep.sync.internal.file.ServerFiles;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.topology.Position;
import java.io.IOException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.BiPredicate;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A backup as it was when it was opened. It writes nothing and takes no lock, so a backup may be running. Opening compares the sizes of
 * files, but not their checksums. Every method throws {@link OperatorNeededException} if the folder cannot be read. Immutable.
 */
public final class BackupFolder {
    /**
     * Sound moments by the clock without a gap, until each shard has a new snapshot.
     *
     * @param bytes that a restore of the last one reads, unpacked
     */
    public record Period(RecordedMoment first, RecordedMoment last, long bytes) {}

    /**
     * A sound moment that has a name.
     *
     * @param incident null if it is an exact one
     * @param isPinned whether it stays beyond the retention
     */
    public record Named(
            String name, RecordedMoment moment, @Nullable RecordedIncident incident, boolean isPinned) {}

    private final Path folder;
    private final FolderReader files;
    private final Timeline timeline;

    private BackupFolder(Path folder, Map<Path, MomentFile> alreadyRead, Set<Path> damagedFiles) throws IOException {
        this.folder = folder;
        this.files = new FolderReader(folder, alreadyRead, damagedFiles);
        this.timeline = timeline(Run::holds, files.byClock);
    }

    /** Whether this is the folder of a backup, of whatever format, even one that has lost its head. */
    public static boolean isOne(Path folder) {
        try {
            return Files.isRegularFile(folder.resolve(FolderHead.FILE))
                    || (Files.isDirectory(folder.resolve(MomentFile.CLOCK))
                            && !Serial.in(folder, Run.SHARD).isEmpty());
        } catch (IOException e) {
            return false;
        }
    }

    /** Whether it is known that this is no backup. A folder that may not be read is neither this nor {@link #isOne}. */
    public static boolean isAbsent(Path folder) {
        return !isOne(folder) && (Files.notExists(folder.resolve(FolderHead.FILE)) || Files.isRegularFile(folder));
    }

    public static BackupFolder open(Path folder) {
        return open(folder, Map.of(), Set.of());
    }

    /** The folder as it is now. It does not read the files of moments again that have kept their sizes. */
    public BackupFolder reopen() {
        return open(folder, momentFiles().stream().collect(Collectors.toMap(MomentFile::path, file -> file)), Set.of());
    }

    /** The folder as it is once these files of data count as damaged. */
    public BackupFolder withDamaged(Collection<Path> damagedFiles) {
        return damagedFiles.isEmpty()
                ? this
                : open(
                        folder,
                        Map.of(),
                        Stream.concat(files.damagedFiles.stream(), damagedFiles.stream())
                                .collect(Collectors.toSet()));
    }

    /** The latest sound moment that is not after the time of another. */
    public Optional<Instant> latestUpTo(Instant moment) {
        return timeline.reachableByTime()
                .filter(one -> !one.first().time().isAfter(moment))
                .map(one -> one.last().time().isBefore(moment) ? one.last().time() : moment)
                .max(Comparator.naturalOrder());
    }

    private static BackupFolder open(Path folder, Map<Path, MomentFile> alreadyRead, Set<Path> damagedFiles) {
        if (isAbsent(folder)) {
            throw new OperatorNeededException(folder + " is no backup: it has no file " + FolderHead.FILE
                    + ". Name the folder that lockstep backup got as --dir");
        }
        try {
            return new BackupFolder(folder, alreadyRead, damagedFiles);
        } catch (IOException e) {
            throw unreadable(folder, e);
        }
    }

    static OperatorNeededException unreadable(Path folder, IOException e) {
        return new OperatorNeededException(
                "The backup in " + folder + " cannot be read: " + e + ". Only the user who made it may read it", e);
    }

    public BackupState state() {
        return new BackupState(
                files.head.deployment(),
                oldestTime(),
                latestTime(),
                timeline.exact()
                        .map(exact -> new BackupState.Moment(
                                exact.file().name(), exact.last().time()))
                        .toList(),
                gaps(),
                bytes(),
                damage());
    }

    /** How long moments are kept; empty if the folder does not know. */
    public Optional<Duration> keep() {
        return Optional.ofNullable(files.head.keep());
    }

    /** A moment that is pinned does not count. */
    public Optional<Instant> oldestTime() {
        return timeline.reachableByTime().map(one -> one.first().time()).min(Comparator.naturalOrder());
    }

    public Optional<Instant> latestTime() {
        return timeline.latest().map(one -> one.last().time());
    }

    /** The time of the latest sound moment by the clock, if this process has taken it. Its time cannot prove that. */
    public Optional<Instant> latestOf(Serial session) {
        return timeline.lastByClock()
                .filter(one -> one.file().serial().tag().equals(session.tag()))
                .map(one -> one.last().time());
    }

    /** Oldest first. */
    public List<Named> named() {
        List<Timeline.Stretch> pinned = Retention.pinned(timeline);
        return timeline.named().stream()
                .map(one -> new Named(
                        timeline.uniqueName(one), one.last(), one.file().incident(), pinned.contains(one)))
                .toList();
    }

    /** The last sound moment by the clock that meets a condition. In each file, the moments that meet it must come first. */
    public Optional<RecordedMoment> lastBefore(BiPredicate<RecordedMoment, List<Run>> isBefore) throws IOException {
        List<Timeline.Stretch> all = timeline.stretches();
        for (int i = all.size() - 1; i >= 0; i--) {
            Timeline.Stretch one = all.get(i);
            if (isBefore.test(one.first(), one.runs())) {
                return one.moments().stream()
                        .filter(moment -> isBefore.test(moment, one.runs()))
                        .reduce((earlier, later) -> later);
            }
        }
        return Optional.empty();
    }

    /** The moment by the clock with this time, or else the last sound one before it. The key count decides if the clock was set back. */
    public Optional<RecordedMoment> momentOrEarlier(Instant time, long keys) throws IOException {
        for (Timeline.Stretch one : timeline.stretches()) {
            if (!time.isBefore(one.first().time()) && !time.isAfter(one.last().time())) {
                for (RecordedMoment moment : one.moments()) {
                    if (moment.time().equals(time) && moment.keys() == keys) {
                        return Optional.of(moment);
                    }
                }
            }
        }
        return lastBefore((moment, runs) -> !moment.time().isAfter(time));
    }

    /**
     * Passes on the sound moments by the clock since a time, in the order in which they were taken.
     *
     * @param allSince files that end before this time give only one in {@code stride} moments
     */
    public void replay(Instant since, Instant allSince, int stride, Consumer<RecordedMoment> consumer)
            throws IOException {
        for (Timeline.Stretch one : timeline.stretches()) {
            Instant first =
                    one.first().time().isBefore(since) ? since : one.first().time();
            Instant last = one.last().time();
            if (!last.isBefore(since)) {
                one.file().sampled(last.isBefore(allSince) ? stride : 1).moments().stream()
                        .filter(moment ->
                                !moment.time().isBefore(first) && !moment.time().isAfter(last))
                        .forEach(consumer);
            }
        }
    }

    /** The runs that the latest sound moment by the clock needs. */
    public List<Path> latestRuns() {
        return timeline.lastByClock().stream()
                .flatMap(one -> one.runs().stream())
                .map(Run::folder)
                .toList();
    }

    /** Whether a moment has this name, sound or not. */
    public boolean hasName(String name) {
        return files.named.stream().anyMatch(file -> file.name().equals(name));
    }

    /** In the order in which they were taken. */
    public List<Period> periods() {
        List<Period> periods = new ArrayList<>();
        List<Run> before = List.of();
        for (Timeline.Stretch one : timeline.stretches()) {
            boolean goesOn = one.gap() == null && !Collections.disjoint(one.runs(), before);
            RecordedMoment first = goesOn ? periods.remove(periods.size() - 1).first : one.first();
            periods.add(new Period(first, one.last(), 0));
            before = goesOn ? before : one.runs();
        }
        return periods.stream()
                .map(period -> new Period(period.first, period.last, timeline.bytesOf(period.last)))
                .toList();
    }

    /** The gaps between the moments by the clock, oldest first. The last one ends at no sound moment if writes have stopped arriving. */
    public List<Gap> gaps() {
        List<Gap> gaps = new ArrayList<>();
        List<Timeline.Stretch> all = timeline.stretches();
        for (int i = 1; i < all.size(); i++) {
            String why = all.get(i).gap();
            if (why != null) {
                gaps.add(
                        new Gap(all.get(i - 1).last().time(), all.get(i).first().time(), why));
            }
        }
        Instant lastTaken = lastMomentTime();
        latestTime()
                .filter(latest -> lastTaken.isAfter(latest.plus(MomentLimits.LONGEST_DELAY)))
                .ifPresent(latest -> gaps.add(new Gap(latest, lastTaken, Timeline.NO_DATA)));
        return gaps;
    }

    /** The time of the last moment by the clock, sound or not. */
    Instant lastMomentTime() {
        return files.byClock.isEmpty()
                ? Instant.EPOCH
                : files.byClock.get(files.byClock.size() - 1).last().time();
    }

    /** The runs whose index can be read, by shard and then oldest first. */
    public List<Run> runs() {
        return List.copyOf(files.runs);
    }

    /** What is missing, has another size or cannot be parsed, each as a sentence that names the file. */
    public List<String> damage() {
        return Stream.of(
                        Stream.ofNullable(files.head.damage()),
                        files.damage.stream().map(FolderReader.DamagedPath::text),
                        files.runs.stream().flatMap(run -> Stream.ofNullable(run.damage())),
                        timeline.damage().stream())
                .flatMap(texts -> texts)
                .distinct()
                .toList();
    }

    /** Whether a run has lost a file or is gone, so that writing to it adds no sound moment. */
    public boolean isBroken(Path run) {
        return files.damage.stream().anyMatch(damage -> damage.path().equals(run))
                || files.runs.stream().anyMatch(one -> one.folder().equals(run) && one.damage() != null)
                || Files.notExists(run);
    }

    /** The size of all files, now. */
    private long bytes() {
        long[] sum = {0};
        try {
            Files.walkFileTree(folder.toRealPath(), new SimpleFileVisitor<>() {
                @Override
                public FileVisitResult visitFile(Path file, BasicFileAttributes facts) {
                    sum[0] += facts.size();
                    return FileVisitResult.CONTINUE;
                }

                @Override
                public FileVisitResult visitFileFailed(Path file, IOException e) {
                    return FileVisitResult.CONTINUE; // a running backup has just deleted it
                }
            });
        } catch (IOException e) {
            throw unreadable(folder, e);
        }
        return sum[0];
    }

    /**
     * Reads all lines of moments, and the open increments. Returns the files of each run, as far as their sizes are right.
     *
     * @param damage learns of each damaged file that {@link #damage} does not know
     */
    public List<ServerFiles> examine(BiConsumer<Path, String> damage, Consumer<String> warnings) {
        List<ServerFiles> all = new ArrayList<>();
        try {
            for (MomentFile file : momentFiles()) {
                try {
                    Optional.ofNullable(file.all().damage()).ifPresent(text -> damage.accept(file.path(), text));
                } catch (NoSuchFileException e) {
                    // a running backup has just deleted it
                }
            }
            for (Run run : files.runs) {
                try {
                    all.add(new ServerFiles(
                            run.folder(), run.intactEnd() < 0 ? List.of() : run.upTo(run.intactEnd(), damage), null));
                    Optional.ofNullable(run.wrongManifest()).ifPresent(warnings);
                } catch (NoSuchFileException e) {
                    // as above
                }
            }
        } catch (IOException e) {
            throw unreadable(folder, e);
        }
        return all;
    }

    /** Forces the files of the sound moments to the disk. A reader may see a moment before its writer has done that. */
    public void force() throws IOException {
        for (Timeline.Stretch last : timeline.lastByClock().stream().toList()) {
            PrivateFiles.force(last.file().path());
        }
        for (Run run : files.runs) {
            run.force();
        }
    }

    public Path folder() {
        return folder;
    }

    FolderHead head() {
        return files.head;
    }

    FolderReader files() {
        return files;
    }

    Timeline timeline() {
        return timeline;
    }

    Timeline timeline(BiPredicate<Run, Position> holds, List<MomentFile> byClock) throws IOException {
        return new Timeline(files.runs, holds, byClock, files.named);
    }

    /** All files of moments, sound or not. */
    List<MomentFile> momentFiles() {
        return Stream.concat(files.byClock.stream(), files.named.stream()).toList();
    }
}
