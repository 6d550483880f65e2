package dev.lockstep.sync.internal.backup.archive;

import dev.lockstep.topology.Position;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiPredicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Joins a backup's moments with its runs: groups the restorable moments into segments, and finds the gaps between them. Immutable. */
final class Timeline {

    static final String MISSING_WRITES_REASON =
            "a shard's writes were not recorded, as can happen in a failover, or before the first snapshot of a new shard";

    /**
     * Consecutive restorable moments of one file that need the same runs, one per shard. A named moment is a segment by itself.
     *
     * @param gapReason why moments are missing before the segment; null if none are
     */
    record Segment(
            MomentFile file,
            RecordedMoment first,
            RecordedMoment last,
            List<BackupRun> runs,
            @Nullable String gapReason) {

        Instant firstTime() {
            return first.time();
        }

        Instant lastTime() {
            return last.time();
        }

        /** Whether the time is from the first moment to the last, both included. */
        boolean spans(Instant time) {
            return !time.isBefore(first.time()) && !time.isAfter(last.time());
        }

        /** The segment that ends with more keys; the later one in a tie. */
        static Segment withMoreKeys(Segment earlier, Segment later) {
            return later.last.keyCount() >= earlier.last.keyCount() ? later : earlier;
        }

        /** Reads the segment's moments with their actual slots, up to any damage in the file. */
        List<RecordedMoment> readMoments() throws IOException {
            return file.readAll().moments().stream()
                    .filter(moment -> spans(moment.time()))
                    .toList();
        }
    }

    private final List<BackupRun> runs;
    private final BiPredicate<BackupRun, Position> runContains;
    private final List<Segment> periodicSegments = new ArrayList<>();
    private final List<Segment> namedSegments = new ArrayList<>();
    private final Map<Path, String> numberedNames = new HashMap<>();
    private final List<String> damage = new ArrayList<>();

    /** Used during construction: why moments are missing before the next segment; null if none are. */
    private @Nullable String pendingGapReason;

    Timeline(
            List<BackupRun> runs,
            BiPredicate<BackupRun, Position> runContains,
            List<MomentFile> periodicFiles,
            List<MomentFile> namedFiles)
            throws IOException {
        this.runs = runs;
        this.runContains = runContains;
        for (MomentFile file : periodicFiles) {
            try {
                addSegmentsOf(file);
            } catch (NoSuchFileException e) {
                pendingGapReason = MISSING_WRITES_REASON; // a running backup has just deleted it
            }
        }
        for (MomentFile file : namedFiles) {
            List<BackupRun> requiredRuns = runsContaining(file.first());
            if (!requiredRuns.isEmpty()) {
                namedSegments.add(new Segment(file, file.first(), file.first(), requiredRuns, /* gapReason= */ null));
            }
        }
        namedSegments.sort(Comparator.comparing(Segment::firstTime));
        numberRepeatedNames();
    }

    private void numberRepeatedNames() {
        Map<String, Integer> occurrences = new HashMap<>();
        for (Segment segment : namedSegments) {
            int occurrence = occurrences.merge(segment.file.name(), 1, Integer::sum);
            if (occurrence > 1 && segment.file.incident() != null) {
                numberedNames.put(segment.file.path(), segment.file.name() + "#" + occurrence);
            }
        }
    }

    /** Reads the whole file only if its first and last moments are not restorable from the same runs. */
    private void addSegmentsOf(MomentFile file) throws IOException {
        pendingGapReason = file.gapReason() == null ? pendingGapReason : file.gapReason();
        List<BackupRun> requiredRuns = runsContaining(file.first());
        if (!requiredRuns.isEmpty() && requiredRuns.equals(runsContaining(file.last()))) {
            // Offsets only grow, so the runs cover all moments.
            startSegment(file, file.first(), file.last(), requiredRuns);
            return;
        }
        List<BackupRun> previousRuns = List.of();
        MomentFile.Content content = file.readAll();
        Optional.ofNullable(content.damage()).ifPresent(damage::add);
        for (RecordedMoment moment : content.moments()) {
            requiredRuns = runsContaining(moment);
            if (requiredRuns.isEmpty()) {
                pendingGapReason = pendingGapReason == null ? MISSING_WRITES_REASON : pendingGapReason;
            } else if (requiredRuns.equals(previousRuns)) { // extend the last segment
                Segment last = periodicSegments.removeLast();
                periodicSegments.add(new Segment(file, last.first, moment, requiredRuns, last.gapReason));
            } else {
                startSegment(file, moment, moment, requiredRuns);
            }
            previousRuns = requiredRuns;
        }
    }

    private void startSegment(
            MomentFile file, RecordedMoment first, RecordedMoment last, List<BackupRun> requiredRuns) {
        String gapReason = null;
        if (!periodicSegments.isEmpty()) {
            Instant previousTime = periodicSegments.getLast().lastTime();
            boolean exceedsThreshold = first.time().isAfter(previousTime.plus(MomentLimits.READER_GAP_THRESHOLD));
            gapReason = pendingGapReason == null && exceedsThreshold
                    ? "nothing was recorded in that period"
                    : pendingGapReason;
        }
        periodicSegments.add(new Segment(file, first, last, requiredRuns, gapReason));
        pendingGapReason = null;
    }

    /** For each shard, the run with the latest snapshot that contains its position; empty if any position is in no run. */
    private List<BackupRun> runsContaining(RecordedMoment moment) {
        List<BackupRun> requiredRuns = new ArrayList<>();
        for (Position position : moment.positions()) {
            BackupRun best = null;
            for (BackupRun run : runs) {
                if ((best == null || run.startOffset() >= best.startOffset()) && runContains.test(run, position)) {
                    best = run;
                }
            }
            if (best == null) {
                return List.of();
            }
            requiredRuns.add(best);
        }
        return Collections.unmodifiableList(requiredRuns);
    }

    /** In recording order. */
    List<Segment> periodicSegments() {
        return periodicSegments;
    }

    /** Oldest first. */
    List<Segment> namedSegments() {
        return namedSegments;
    }

    /** The name of a named moment. Older releases could store one name for several losses; the later ones get {@code #2} and so on. */
    String uniqueName(Segment moment) {
        return uniqueName(moment.file);
    }

    String uniqueName(MomentFile file) {
        return numberedNames.getOrDefault(file.path(), file.name());
    }

    /** The named moments of the same loss as this one, itself included, oldest first. */
    List<Segment> candidatesOfSameLoss(Segment moment) {
        RecordedIncident incident = moment.file.incident();
        return namedSegments.stream()
                .filter(segment -> incident != null && incident.isSameLoss(segment.file.incident()))
                .toList();
    }

    /** The moments that can be selected by time. A moment before an incident can be selected only by name. */
    Stream<Segment> selectableByTime() {
        return Stream.concat(periodicSegments.stream(), exactSegments());
    }

    Stream<Segment> exactSegments() {
        return namedSegments.stream().filter(segment -> segment.file.incident() == null);
    }

    Optional<Segment> lastPeriodic() {
        return periodicSegments.isEmpty() ? Optional.empty() : Optional.of(periodicSegments.getLast());
    }

    /** The runs that the latest restorable periodic moment needs; none if there is no such moment. */
    List<BackupRun> latestRuns() {
        return lastPeriodic().map(Segment::runs).orElse(List.of());
    }

    /**
     * The segment that ends with the latest restorable moment: the last periodic segment, or an exact moment just after it. An exact moment
     * with a later time is not enough, since the clock may have been set back; its offsets must be later too.
     */
    Optional<Segment> latest() {
        Optional<Segment> last = lastPeriodic();
        return Stream.concat(
                        exactSegments().filter(segment -> last.isEmpty() || isJustAfter(segment.last, last.get().last)),
                        last.stream())
                .max(Comparator.comparing(Segment::lastTime));
    }

    private static boolean isJustAfter(RecordedMoment later, RecordedMoment earlier) {
        return later.time().isBefore(earlier.time().plus(MomentLimits.READER_GAP_THRESHOLD))
                && later.replicationIds().equals(earlier.replicationIds())
                && IntStream.range(0, later.shards().size())
                        .allMatch(shard -> later.offsetOf(shard) >= earlier.offsetOf(shard));
    }

    /** The uncompressed size of the files that a restorable moment needs. */
    long bytesToRestore(RecordedMoment moment) {
        List<BackupRun> requiredRuns = runsContaining(moment);
        return IntStream.range(0, requiredRuns.size())
                .mapToLong(shard -> requiredRuns.get(shard).bytesUpTo(moment.offsetOf(shard)))
                .sum();
    }

    /** The damaged lines that were found in moment files that had to be read whole. */
    List<String> damage() {
        return damage;
    }
}
