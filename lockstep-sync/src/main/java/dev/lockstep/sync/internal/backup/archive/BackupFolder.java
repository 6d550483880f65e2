package dev.lockstep.sync.internal.backup.archive;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.file.ServerFiles;
import dev.lockstep.sync.BackupState;
import dev.lockstep.sync.BackupState.Gap;
import dev.lockstep.sync.internal.backup.archive.Timeline.Segment;
import dev.lockstep.sync.internal.transfer.spool.Disk;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.internal.FileText;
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
import java.util.LinkedHashMap;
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
 * A read-only view of a backup folder at the time it was opened. It answers queries from the folder's metadata, and from the
 * {@link Timeline}, which groups the restorable moments into segments. Immutable.
 *
 * <p>It takes no lock, so a backup may be running. Opening checks file sizes, but not checksums, and throws {@link OperatorNeededException}
 * if the folder cannot be read.
 */
public final class BackupFolder {
    /**
     * A gapless range of restorable periodic moments, which ends when every shard has a new snapshot.
     *
     * @param bytes the uncompressed bytes read by a restore of the last moment
     */
    public record Period(RecordedMoment first, RecordedMoment last, long bytes) {}

    /**
     * A restorable moment with a name.
     *
     * @param incident the key loss that it precedes; null for an exact moment
     * @param isPinned whether it is kept beyond the retention period
     */
    public record NamedMoment(
            String name, RecordedMoment moment, @Nullable RecordedIncident incident, boolean isPinned) {}

    private final Path folder;
    private final BackupMetadataReader metadata;
    private final Timeline timeline;

    private BackupFolder(Path folder, Map<Path, MomentFile> cachedMomentFiles, Set<Path> damagedFiles)
            throws IOException {
        this.folder = folder;
        this.metadata = new BackupMetadataReader(folder, cachedMomentFiles, damagedFiles);
        this.timeline = timeline(BackupRun::contains, metadata.periodicMomentFiles);
    }

    /** Whether this is a backup folder of any format, even one that has lost its header file. */
    public static boolean isBackup(Path folder) {
        try {
            return Files.isRegularFile(folder.resolve(BackupHeader.FILE_NAME))
                    || (Files.isDirectory(folder.resolve(MomentFile.PERIODIC_FOLDER))
                            && !FileId.listFiles(folder, BackupRun.SHARD_PREFIX).isEmpty());
        } catch (IOException e) {
            return false;
        }
    }

    /** Whether the path is certainly not a backup. For a folder without read permission, both this and {@link #isBackup} are false. */
    public static boolean isKnownNotBackup(Path folder) {
        return !isBackup(folder)
                && (Files.notExists(folder.resolve(BackupHeader.FILE_NAME)) || Files.isRegularFile(folder));
    }

    public static BackupFolder open(Path folder) {
        return open(folder, Map.of(), Set.of());
    }

    /** Returns a current view. Moment files whose size is unchanged are not parsed again. */
    public BackupFolder reopen() {
        return open(folder, momentFiles().stream().collect(Collectors.toMap(MomentFile::path, file -> file)), Set.of());
    }

    /** Returns a view that treats these data files as damaged. */
    public BackupFolder withDamaged(Collection<Path> damagedFiles) {
        return damagedFiles.isEmpty()
                ? this
                : open(
                        folder,
                        Map.of(),
                        Stream.concat(metadata.damagedFiles.stream(), damagedFiles.stream())
                                .collect(Collectors.toSet()));
    }

    /** The time of the latest restorable moment at or before the given moment. */
    public Optional<Instant> latestUpTo(Instant moment) {
        return timeline.selectableByTime()
                .filter(segment -> !segment.firstTime().isAfter(moment))
                .map(segment -> segment.spans(moment) ? moment : segment.lastTime())
                .max(Comparator.naturalOrder());
    }

    private static BackupFolder open(Path folder, Map<Path, MomentFile> cachedMomentFiles, Set<Path> damagedFiles) {
        if (isKnownNotBackup(folder)) {
            throw new OperatorNeededException(Message.of("sync.backup.not-a-backup", folder, BackupHeader.FILE_NAME));
        }
        try {
            return new BackupFolder(folder, cachedMomentFiles, damagedFiles);
        } catch (IOException e) {
            throw unreadable(folder, e);
        }
    }

    static OperatorNeededException unreadable(Path folder, IOException e) {
        return new OperatorNeededException(
                Message.of("sync.backup.unreadable", folder, FileText.describeFailure(e)), e);
    }

    public BackupState state() {
        return new BackupState(
                metadata.header.deployment(),
                oldestTime(),
                latestTime(),
                timeline.exactSegments()
                        .map(exact -> new BackupState.Moment(exact.file().name(), exact.lastTime()))
                        .toList(),
                gaps(),
                totalBytes(),
                damage(),
                damageMessages());
    }

    /** How long moments are kept; empty if the folder does not record it. */
    public Optional<Duration> retention() {
        return Optional.ofNullable(metadata.header.retention());
    }

    /** The time of the oldest restorable moment, ignoring the named moments before key losses, which may be kept far longer. */
    public Optional<Instant> oldestTime() {
        return timeline.selectableByTime().map(Segment::firstTime).min(Comparator.naturalOrder());
    }

    public Optional<Instant> latestTime() {
        return timeline.latest().map(Segment::lastTime);
    }

    /** The time of the latest restorable periodic moment; empty unless this backup process, whose file IDs share a tag, recorded it. */
    public Optional<Instant> latestTimeOfSession(FileId sessionId) {
        return timeline.lastPeriodic()
                .filter(segment -> segment.file().id().tag().equals(sessionId.tag()))
                .map(Segment::lastTime);
    }

    /** Oldest first. */
    public List<NamedMoment> namedMoments() {
        List<Segment> pinned = Retention.pinned(timeline);
        return timeline.namedSegments().stream()
                .map(segment -> new NamedMoment(
                        timeline.uniqueName(segment),
                        segment.last(),
                        segment.file().incident(),
                        pinned.contains(segment)))
                .toList();
    }

    /**
     * Finds the last restorable periodic moment that meets a condition, which also receives the runs that the moment needs. Within a file,
     * once the condition is false it must be false for all later moments.
     */
    public Optional<RecordedMoment> findLastMoment(BiPredicate<RecordedMoment, List<BackupRun>> condition)
            throws IOException {
        for (Segment segment : timeline.periodicSegments().reversed()) {
            if (condition.test(segment.first(), segment.runs())) {
                return segment.readMoments().reversed().stream()
                        .filter(moment -> condition.test(moment, segment.runs()))
                        .findFirst();
            }
        }
        return Optional.empty();
    }

    /**
     * Finds the periodic moment with this time and key count, or else the last restorable one up to that time. The key count tells two
     * moments with the same time apart, which occur if the clock was set back.
     */
    public Optional<RecordedMoment> momentOrEarlier(Instant time, long keys) throws IOException {
        for (Segment segment : timeline.periodicSegments()) {
            if (segment.spans(time)) {
                for (RecordedMoment moment : segment.readMoments()) {
                    if (moment.time().equals(time) && moment.keyCount() == keys) {
                        return Optional.of(moment);
                    }
                }
            }
        }
        return findLastMoment((moment, _) -> !moment.time().isAfter(time));
    }

    /**
     * Replays the restorable periodic moments since a time, in recording order.
     *
     * @param unsampledSince files that end before this time yield only one in {@code stride} moments
     */
    public void replay(Instant since, Instant unsampledSince, int stride, Consumer<RecordedMoment> consumer)
            throws IOException {
        for (Segment segment : timeline.periodicSegments()) {
            if (!segment.lastTime().isBefore(since)) {
                int fileStride = segment.lastTime().isBefore(unsampledSince) ? stride : 1;
                segment.file().readSampled(fileStride).moments().stream()
                        .filter(moment ->
                                segment.spans(moment.time()) && !moment.time().isBefore(since))
                        .forEach(consumer);
            }
        }
    }

    /** The runs that the latest restorable periodic moment needs. */
    public List<Path> latestRuns() {
        return timeline.latestRuns().stream().map(BackupRun::folder).toList();
    }

    /** The size of the snapshots that the latest restorable periodic moment needs, uncompressed. */
    public long latestSnapshotBytes() {
        return timeline.latestRuns().stream()
                .mapToLong(run -> run.bytesUpTo(run.startOffset()))
                .sum();
    }

    /** Whether a moment has this name, restorable or not. */
    public boolean hasMomentNamed(String name) {
        return metadata.namedMomentFiles.stream().anyMatch(file -> file.name().equals(name));
    }

    /** The restorable periods, in recording order. */
    public List<Period> periods() {
        List<Period> periods = new ArrayList<>();
        List<BackupRun> periodRuns = List.of();
        for (Segment segment : timeline.periodicSegments()) {
            // A segment extends the period if no gap precedes it, and it shares a run with the period's first segment.
            boolean continuesPeriod = segment.gapReason() == null && !Collections.disjoint(segment.runs(), periodRuns);
            RecordedMoment first = continuesPeriod ? periods.removeLast().first : segment.first();
            periods.add(new Period(first, segment.last(), /* bytes= */ 0)); // computed below
            periodRuns = continuesPeriod ? periodRuns : segment.runs();
        }
        return periods.stream()
                .map(period -> new Period(period.first, period.last, timeline.bytesToRestore(period.last)))
                .toList();
    }

    /** The gaps between restorable periodic moments, oldest first, and a last gap if the writes of recent moments have stopped arriving. */
    public List<Gap> gaps() {
        List<Gap> gaps = new ArrayList<>();
        List<Segment> segments = timeline.periodicSegments();
        for (int i = 1; i < segments.size(); i++) {
            String reason = segments.get(i).gapReason();
            if (reason != null) {
                gaps.add(new Gap(segments.get(i - 1).lastTime(), segments.get(i).firstTime(), reason));
            }
        }
        Instant lastTaken = lastMomentTime();
        Instant latest = latestTime().orElse(null);
        if (latest != null && lastTaken.isAfter(latest.plus(MomentLimits.MAX_WRITE_DELAY))) {
            gaps.add(new Gap(latest, lastTaken, Timeline.MISSING_WRITES_REASON));
        }
        return gaps;
    }

    /** The time of the last periodic moment, restorable or not. */
    Instant lastMomentTime() {
        List<MomentFile> files = metadata.periodicMomentFiles;
        return files.isEmpty() ? Instant.EPOCH : files.getLast().last().time();
    }

    /** The runs whose index can be read, by shard and then oldest first. */
    public List<BackupRun> runs() {
        return List.copyOf(metadata.runs);
    }

    /** A message for each file that is missing, has the wrong size or cannot be parsed. */
    public List<String> damage() {
        return damageMessages().stream().map(Message::toString).toList();
    }

    private List<Message> damageMessages() {
        Map<String, Message> byText = new LinkedHashMap<>();
        Stream.of(
                        Stream.ofNullable(metadata.header.damage()).map(Message::verbatim),
                        metadata.unreadableSnapshots.values().stream(),
                        metadata.damage.stream().map(BackupMetadataReader.DamagedPath::message),
                        metadata.runs.stream().flatMap(run -> Stream.ofNullable(run.damage())),
                        timeline.damage().stream().map(Message::verbatim))
                .flatMap(messages -> messages)
                .forEach(message -> byText.putIfAbsent(message.toString(), message));
        return List.copyOf(byText.values());
    }

    /** The part of {@link #damage()} that says that a restore could not read a shard's latest snapshot, by the shard's number. */
    public Map<Integer, Message> unreadableSnapshots() {
        return metadata.unreadableSnapshots;
    }

    /** Whether a run is gone or has lost a file, so that appending to it makes no moment restorable. */
    public boolean isRunBroken(Path run) {
        return metadata.damage.stream().anyMatch(damage -> damage.path().equals(run))
                || metadata.runs.stream()
                        .anyMatch(candidate -> candidate.folder().equals(run) && candidate.damage() != null)
                || Files.notExists(run);
    }

    private long totalBytes() {
        long[] sum = {0};
        try {
            Files.walkFileTree(folder.toRealPath(), new SimpleFileVisitor<>() {
                @Override
                public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
                    sum[0] += attributes.size();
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
     * Verifies the moment files and the AOF files that are still open for writing, by reading them completely. Returns the data files of
     * each run, up to its first damage; no files if its snapshot is unusable.
     *
     * @param onDamage receives each damaged file that {@link #damage()} does not report
     */
    public List<ServerFiles> checkAndListFiles(BiConsumer<Path, String> onDamage, Consumer<String> warnings) {
        List<ServerFiles> runFiles = new ArrayList<>();
        try {
            for (MomentFile file : momentFiles()) {
                try {
                    Optional.ofNullable(file.readAll().damage()).ifPresent(text -> onDamage.accept(file.path(), text));
                } catch (NoSuchFileException e) {
                    // a running backup has just deleted it
                }
            }
            for (BackupRun run : metadata.runs) {
                try {
                    List<ServerFiles.Part> parts =
                            run.hasUsableSnapshot() ? run.filesUpTo(run.intactEndOffset(), onDamage) : List.of();
                    runFiles.add(new ServerFiles(run.folder(), parts, /* slots= */ null));
                    Optional.ofNullable(run.manifestProblem()).ifPresent(warnings);
                } catch (NoSuchFileException e) {
                    // a running backup has just deleted the run
                }
            }
        } catch (IOException e) {
            throw unreadable(folder, e);
        }
        return runFiles;
    }

    /** Fsyncs the files of the restorable moments. This view may include data that the writer has not fsynced yet. */
    public void force() throws IOException {
        Optional<Segment> last = timeline.lastPeriodic();
        if (last.isPresent()) {
            Disk.forceFile(last.get().file().path());
        }
        for (BackupRun run : metadata.runs) {
            run.force();
        }
    }

    public Path folder() {
        return folder;
    }

    BackupHeader header() {
        return metadata.header;
    }

    BackupMetadataReader metadata() {
        return metadata;
    }

    Timeline timeline() {
        return timeline;
    }

    /** Computes the timeline with another rule for whether a run contains a position, such as one that ignores damage. */
    Timeline timeline(BiPredicate<BackupRun, Position> runContains, List<MomentFile> periodicFiles) throws IOException {
        return new Timeline(metadata.runs, runContains, periodicFiles, metadata.namedMomentFiles);
    }

    /** All moment files, restorable or not. */
    List<MomentFile> momentFiles() {
        return Stream.concat(metadata.periodicMomentFiles.stream(), metadata.namedMomentFiles.stream())
                .toList();
    }
}
