package dev.lockstep.sync.internal.backup.archive;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.sync.LossCandidate;
import dev.lockstep.sync.internal.backup.archive.BackupHeader.RequiredFile;
import dev.lockstep.sync.internal.backup.archive.Timeline.Segment;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Decides which moments and runs a backup keeps, deletes the rest, and lists the kept files in the header. It keeps the moments since a
 * cutoff, the pinned moments, and the last moments before the newest snapshot. While no moment is restorable, it keeps everything.
 *
 * <p>An instance is the immutable decision for one cutoff. The static methods also choose and release the pinned moments.
 */
public final class Retention {
    /**
     * The folder's header lists the files that must exist. A file is removed from that list this long before its deletion, so that a slow
     * copy of the folder, as by tar, misses no listed file.
     */
    private static final Duration UNLIST_LEAD_TIME = Duration.ofHours(1);

    private static final String RELEASED_SUFFIX = ".released";

    /** How precisely the start of a key loss is known, best first. An uncertain start gives one loss several named candidate moments. */
    private enum Precision {
        SECONDS,
        MINUTES,
        HOURS
    }

    private final BackupFolder backup;
    private final List<MomentFile> keptMomentFiles;
    private final Set<Path> keptRuns = new HashSet<>();

    private Retention(BackupFolder backup, Instant cutoff) {
        this.backup = backup;
        Timeline timeline = backup.timeline();
        boolean keepsEverything = timeline.periodicSegments().isEmpty();
        List<Segment> kept = keptSegments(timeline, cutoff);
        // Keep the files of those segments, and also recent moment files and runs that are not restorable yet.
        Set<Path> needed = kept.stream().map(segment -> segment.file().path()).collect(Collectors.toSet());
        List<MomentFile> periodicFiles = backup.metadata().periodicMomentFiles;
        this.keptMomentFiles = backup.momentFiles().stream()
                .filter(file -> keepsEverything
                        || needed.contains(file.path())
                        || !file.last().time().isBefore(cutoff)
                        || file.path().equals(periodicFiles.getLast().path())) // it may be being written
                .toList();
        kept.forEach(segment -> segment.runs().forEach(run -> keptRuns.add(run.folder())));
        // A run that no moment needs may still hold the last writes before a failure.
        backup.runs().stream()
                .filter(run -> keepsEverything || !run.writtenAt().isBefore(cutoff))
                .forEach(run -> keptRuns.add(run.folder()));
        timeline.latestRuns().forEach(this::keepPreviousRun);
    }

    private static List<Segment> keptSegments(Timeline timeline, Instant cutoff) {
        List<Segment> segments = timeline.periodicSegments();
        List<Segment> kept = new ArrayList<>(segmentsSincePreviousRun(segments));
        timeline.latest().ifPresent(kept::add);
        kept.addAll(pinned(timeline));
        Stream.concat(segments.stream(), timeline.namedSegments().stream())
                .filter(segment -> !segment.lastTime().isBefore(cutoff))
                .forEach(kept::add);
        return kept;
    }

    /** The last segment whose runs differ from the latest segment's, and all after it. If there is none, only the latest. */
    private static List<Segment> segmentsSincePreviousRun(List<Segment> segments) {
        int latest = segments.size() - 1;
        for (int from = latest - 1; from >= 0; from--) {
            if (!segments.get(from).runs().equals(segments.get(latest).runs())) {
                return segments.subList(from, segments.size());
            }
        }
        return segments.subList(Math.max(0, latest), segments.size());
    }

    /** Keeps the shard's last earlier run that has a usable snapshot. */
    private void keepPreviousRun(BackupRun latest) {
        backup.runs().stream()
                .filter(run -> run.shard() == latest.shard() && run.id().compareTo(latest.id()) < 0)
                .filter(BackupRun::hasUsableSnapshot)
                .reduce((earlier, later) -> later)
                .ifPresent(run -> keptRuns.add(run.folder()));
    }

    /**
     * The pinned moments, which never expire: the candidate moments of up to three losses and two replacements of the source.
     *
     * <p>For each {@link Precision}, the largest loss whose start is known at least that precisely is pinned. One largest loss would not
     * do: a normal daily decline by half also counts as a loss. It starts from the peak key count, so it would displace every real loss.
     *
     * <p>The first and the last replacement are pinned regardless of key counts, since the new server may have more keys.
     */
    static List<Segment> pinned(Timeline timeline) {
        List<Segment> replaced = beforeReplacements(timeline);
        return Stream.concat(
                        Stream.of(Precision.values()).flatMap(precision -> largestLoss(timeline, precision).stream()),
                        replaced.isEmpty() ? Stream.empty() : Stream.of(replaced.getFirst(), replaced.getLast()))
                .flatMap(segment -> Stream.concat(Stream.of(segment), timeline.candidatesOfSameLoss(segment).stream()))
                .distinct()
                .toList();
    }

    /** The last moments of servers that another has replaced, unless the user has released them. Oldest first. */
    static List<Segment> beforeReplacements(Timeline timeline) {
        return timeline.namedSegments().stream()
                .filter(segment -> isBeforeReplacement(segment.file()) && mayBePinned(segment.file()))
                .toList();
    }

    private static boolean isBeforeReplacement(MomentFile file) {
        return file.name().startsWith(RecordedIncident.BEFORE_REPLACEMENT_PREFIX);
    }

    /** The moment with the highest key count among those that precede a loss of most keys, and that the user has not unpinned. */
    private static Optional<Segment> largestLoss(Timeline timeline, Precision minPrecision) {
        return timeline.namedSegments().stream()
                .filter(segment -> mayBePinned(segment.file())
                        && !isBeforeReplacement(segment.file())
                        && precision(timeline, segment).compareTo(minPrecision) <= 0)
                .reduce(Segment::withMoreKeys);
    }

    private static Precision precision(Timeline timeline, Segment moment) {
        RecordedIncident incident = moment.file().incident();
        // LAST means that the moment is right before a sudden loss. Otherwise the spread of the candidate moments
        // gives the precision.
        if (incident != null && incident.candidate() == LossCandidate.LAST) {
            return Precision.SECONDS;
        }
        List<Instant> times = timeline.candidatesOfSameLoss(moment).stream()
                .map(Segment::lastTime)
                .toList();
        boolean isWithinAnHour =
                times.size() > 1 && times.getFirst().plus(Duration.ofHours(1)).isAfter(times.getLast());
        return isWithinAnHour ? Precision.MINUTES : Precision.HOURS;
    }

    private static boolean mayBePinned(MomentFile file) {
        RecordedIncident incident = file.incident();
        return incident != null && incident.lostMostKeys() && !isReleased(file);
    }

    static boolean isReleased(MomentFile file) {
        return Files.exists(releaseMarker(file));
    }

    /** The name of the larger loss that keeps a moment from being pinned. */
    public static Optional<String> pinnedInsteadOf(BackupFolder backup, String name) {
        Timeline timeline = backup.timeline();
        return timeline.namedSegments().stream()
                .filter(segment -> segment.file().name().equals(name)
                        && mayBePinned(segment.file())
                        && !pinned(timeline).contains(segment))
                .findFirst()
                .flatMap(segment -> largestLoss(timeline, precision(timeline, segment)))
                .map(timeline::uniqueName);
    }

    private static Path releaseMarker(MomentFile file) {
        return file.path().resolveSibling(file.path().getFileName() + RELEASED_SUFFIX);
    }

    /**
     * Unpins the moment before a loss, and the other candidate moments of that loss. Safe while a backup runs.
     *
     * @throws OperatorNeededException if there is no such moment
     */
    public static void release(BackupFolder backup, String name) throws IOException {
        Timeline timeline = backup.timeline();
        List<RecordedIncident> losses = backup.metadata().namedMomentFiles.stream()
                .filter(file -> timeline.uniqueName(file).equals(name))
                .flatMap(file -> Stream.ofNullable(file.incident()))
                .toList();
        if (losses.isEmpty()) {
            throw new OperatorNeededException("Cannot unpin '" + name + "': the backup in " + backup.folder()
                    + " has no pinned restore point with that name. "
                    + pinned(timeline).stream()
                            .findFirst()
                            .map(segment -> "The pinned restore point is " + timeline.uniqueName(segment))
                            .orElse("No restore point is pinned"));
        }
        for (MomentFile file : backup.metadata().namedMomentFiles) {
            if (losses.stream().anyMatch(loss -> loss.isSameLoss(file.incident()))) {
                PrivateFiles.replaceAtomically(releaseMarker(file), "");
            }
        }
    }

    /**
     * Lists the files that must exist in the folder's header: those that will still be kept after {@code UNLIST_LEAD_TIME}.
     *
     * @param firstOpenId moment files with this or a later ID may still grow
     */
    public static void updateHeader(BackupArchive archive, BackupFolder backup, Instant cutoff, FileId firstOpenId)
            throws IOException {
        Retention upcoming = new Retention(backup, cutoff.plus(UNLIST_LEAD_TIME));
        Set<Path> restorableNamedFiles = backup.timeline().namedSegments().stream()
                .map(segment -> segment.file().path())
                .collect(Collectors.toSet());
        Map<String, RequiredFile> requiredFiles = new HashMap<>();
        for (MomentFile file : upcoming.keptMomentFiles) {
            // A periodic (unnamed) file is listed once it is closed, and a named one once it is restorable.
            boolean isClosed = file.id().compareTo(firstOpenId) < 0;
            if (file.name().isEmpty() ? isClosed : restorableNamedFiles.contains(file.path())) {
                RequiredFile required = new RequiredFile(
                        file.sizeBytes(), file.first().time(), file.last().time());
                requiredFiles.put(PrivateFiles.relativeName(backup.folder(), file.path()), required);
            }
        }
        for (BackupRun run : backup.runs()) {
            if (upcoming.keptRuns.contains(run.folder())) {
                RunIndex index = run.index(); // listed by its upload name; a reader also accepts any newer index
                requiredFiles.put(
                        PrivateFiles.relativeName(backup.folder(), index.uploadPath()),
                        new RequiredFile(/* sizeBytes= */ 0, index.startedAt(), index.startedAt()));
            }
        }
        // A missing file stays listed, and so reported, until it is older than the cutoff and all current snapshots.
        Instant oldestCurrentSnapshot = backup.timeline().latestRuns().stream()
                .map(run -> run.index().startedAt())
                .min(Comparator.naturalOrder())
                .orElse(Instant.EPOCH);
        backup.metadata().missingRequiredFiles.forEach((path, entry) -> {
            if (!entry.last().isBefore(cutoff) || !entry.last().isBefore(oldestCurrentSnapshot)) {
                requiredFiles.put(path, entry);
            }
        });
        archive.updateHeader(requiredFiles);
    }

    /** Ascending cutoffs that end with {@code to}. Each may let one more run expire, so that a caller can free disk space step by step. */
    public static List<Instant> cutoffsBetween(BackupFolder backup, Instant from, Instant to) {
        Stream<Instant> cutoffs = backup.runs().stream()
                .map(run -> run.writtenAt().plusMillis(1))
                .filter(time -> time.isAfter(from) && time.isBefore(to))
                .sorted();
        return Stream.concat(cutoffs, Stream.of(to)).toList();
    }

    /** Deletes the moment files and runs that are not kept under this cutoff, except the active runs. Returns the deleted runs. */
    public static List<Path> deleteExpired(BackupFolder backup, Instant cutoff, Set<Path> activeRuns)
            throws IOException {
        Retention kept = new Retention(backup, cutoff);
        Set<Path> keptMoments =
                kept.keptMomentFiles.stream().map(MomentFile::path).collect(Collectors.toSet());
        List<MomentFile> expiredMomentFiles = backup.momentFiles().stream()
                .filter(file -> !keptMoments.contains(file.path()))
                .toList();
        List<Path> expiredRuns = backup.runs().stream()
                .map(BackupRun::folder)
                .filter(run -> !kept.keptRuns.contains(run) && !activeRuns.contains(run))
                .distinct()
                .toList();
        if (!expiredMomentFiles.isEmpty() || !expiredRuns.isEmpty()) {
            backup.force(); // the data that replaces them must survive a crash
        }
        // The moments go first, so that none is ever without its runs.
        for (MomentFile file : expiredMomentFiles) {
            Files.deleteIfExists(file.path());
            Files.deleteIfExists(releaseMarker(file));
        }
        for (Path run : expiredRuns) {
            PrivateFiles.rename(run, PrivateFiles.tempPath(run));
            PrivateFiles.deleteRecursively(PrivateFiles.tempPath(run));
        }
        return expiredRuns;
    }
}
