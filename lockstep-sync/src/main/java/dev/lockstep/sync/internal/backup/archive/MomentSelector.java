package dev.lockstep.sync.internal.backup.archive;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.file.ServerFiles;
import dev.lockstep.format.internal.key.SlotSets;
import dev.lockstep.sync.LossCandidate;
import dev.lockstep.sync.internal.backup.archive.Timeline.Segment;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.internal.Plural;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.StringJoiner;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Selects the moment of a backup to restore: the latest, or by time or name. Each method throws {@link OperatorNeededException} if the
 * backup lacks the moment; the message names the nearest ones. Immutable.
 *
 * <p>If the user allows it, a {@link Salvage} stands in for a missing moment: it restores each shard as far as its data goes.
 */
public final class MomentSelector {
    private static final String SALVAGE_HINT =
            ". As a last resort, --salvage restores as much of each shard as possible";

    private final BackupFolder backup;
    private final Timeline timeline;
    private final boolean allowsSalvage;

    private record Match(Segment segment, RecordedMoment moment) {}

    /** The backup lacks the moment, and a salvage may stand in for it. */
    private static final class MomentMissingException extends Exception {
        MomentMissingException(String message) {
            super(message);
        }
    }

    private interface Search {
        RestorePoint run() throws IOException, MomentMissingException;
    }

    public MomentSelector(BackupFolder backup, boolean allowsSalvage) {
        this.backup = backup;
        this.timeline = backup.timeline();
        this.allowsSalvage = allowsSalvage;
    }

    /** Runs a selection method. With salvage, it verifies the checksums of the chosen files, and selects again without those that fail. */
    public RestorePoint select(Function<MomentSelector, RestorePoint> choice) {
        RestorePoint point = choice.apply(this);
        if (!allowsSalvage) {
            return point;
        }
        List<Path> damagedFiles = point.shards().stream()
                .flatMap(shard -> shard.files().parts().stream())
                .filter(part -> !backup.metadata().damagedFiles.contains(part.path()) && RunFile.failsChecksum(part))
                .map(ServerFiles.Part::path)
                .toList();
        return damagedFiles.isEmpty()
                ? point
                : new MomentSelector(backup.withDamaged(damagedFiles), /* allowsSalvage= */ true).select(choice);
    }

    /** The latest moment. It is refused if damage may hide a later one, or if it is known to lack data. */
    public RestorePoint latest() {
        RestorePoint latest = latestDespiteLoss();
        Optional<String> stale = StaleMarkerFile.read(backup.folder()).map(reason -> "The backup is stale: " + reason);
        String reasons = Stream.concat(stale.stream(), KnownLosses.describe(backup).stream())
                .collect(Collectors.joining(". "));
        if (!reasons.isEmpty()) {
            throw new OperatorNeededException(reasons + ". To restore the latest restore point, " + latest.time()
                    + ", use restore --until latest. To see all, use restore --list");
        }
        return latest;
    }

    /** The latest moment. It is refused if damage may hide a later one. */
    public RestorePoint latestDespiteLoss() {
        return latest(/* warnsOfDamage= */ true);
    }

    /** As {@link #latestDespiteLoss}, for a caller that reports all damage itself, and needs no warning of it. */
    public RestorePoint latestForCheck() {
        return latest(/* warnsOfDamage= */ false);
    }

    private RestorePoint latest(boolean warnsOfDamage) {
        return searchOrSalvage(Instant.MAX, () -> {
            Segment lastSegment = timeline.latest()
                    .orElseThrow(() -> missingMoment(
                            backup.damage().isEmpty() ? "has no restore point yet" : "has no complete restore point",
                            /* time= */ null,
                            /* nearbyTimes= */ List.of()));
            Instant time = lastSegment.lastTime();
            if (mayDamageHideLaterMoment(lastSegment)) {
                throw new MomentMissingException(errorPrefix("is damaged, and may have lost its latest restore points")
                        + "The latest usable restore point is " + time + ": select it with --until" + salvageHint());
            }
            List<String> warnings = new ArrayList<>();
            Instant lastActivity = lastActivityTime(lastSegment);
            if (lastActivity.isAfter(time.plus(MomentLimits.READER_GAP_THRESHOLD))) {
                if (allowsSalvage) {
                    // Makes searchOrSalvage fall back to a salvage, which may reach further.
                    throw new MomentMissingException("");
                }
                warnings.add(
                        "The backup ran until " + lastActivity + ", but its latest complete restore point is " + time
                                + ". The backup may contain later writes for some shards. To restore these writes too, use --salvage");
            }
            if (backup.metadata().wasCopiedWhileRunning) {
                warnings.add(
                        "This directory was copied while the backup was running. The copy is restorable up to " + time);
            }
            if (warnsOfDamage && !backup.damage().isEmpty()) {
                warnings.add("The backup has damage that does not affect this restore point: "
                        + backup.damage().getFirst());
            }
            return toRestorePoint(new Match(lastSegment, lastSegment.last()), warnings);
        });
    }

    /**
     * When the backup last recorded a moment, restorable or not, or stored a write. Writes shortly after the segment are ignored, since
     * writes normally reach the folder with some delay.
     */
    private Instant lastActivityTime(Segment lastSegment) {
        Instant ignoredUntil = lastSegment.lastTime().plus(MomentLimits.MAX_WRITE_DELAY);
        Stream<Instant> writeTimes = backup.runs().stream()
                .filter(run ->
                        lastSegment.runs().contains(run) || mayHaveLaterWrites(run.shard(), run.id(), lastSegment))
                .filter(run -> !run.index().isFormat1())
                .map(BackupRun::writtenAt)
                .filter(ignoredUntil::isBefore);
        return Stream.concat(Stream.of(backup.lastMomentTime()), writeTimes)
                .max(Comparator.naturalOrder())
                .orElseThrow();
    }

    /**
     * Whether a later moment might be restorable without the damage. That is so if the header is damaged, if ignoring damaged data files
     * yields another latest moment, or if the damage is in a run or moment file that may hold later data.
     */
    private boolean mayDamageHideLaterMoment(Segment lastSegment) throws IOException {
        if (backup.damage().isEmpty()) {
            return false;
        }
        Timeline undamaged = backup.timeline(BackupRun::containsIgnoringDamage, backup.metadata().periodicMomentFiles);
        Segment latestIfUndamaged = undamaged.latest().orElse(lastSegment);
        if (backup.header().damage() != null || !latestIfUndamaged.last().equals(lastSegment.last())) {
            return true;
        }
        MomentFile file = timeline.lastPeriodic().orElse(lastSegment).file();
        for (BackupMetadataReader.DamagedPath damage : backup.metadata().damage) {
            Path relativePath = backup.folder().relativize(damage.path());
            String topFolder = relativePath.getName(0).toString();
            String name = String.valueOf(relativePath.getFileName());
            FileId shard = FileId.parse(topFolder, BackupRun.SHARD_PREFIX);
            FileId id = FileId.parse(name, shard == null ? "" : BackupRun.RUN_PREFIX);
            // A damaged run matters if later moments were recorded and the run may hold their writes. A damaged
            // periodic moment file matters unless it is older than the last usable file.
            boolean hides;
            if (shard != null && id != null) {
                hides = backup.lastMomentTime().isAfter(lastSegment.lastTime())
                        && mayHaveLaterWrites((int) shard.number(), id, lastSegment);
            } else {
                hides = topFolder.equals(MomentFile.PERIODIC_FOLDER) && (id == null || id.compareTo(file.id()) >= 0);
            }
            if (hides) {
                return true;
            }
        }
        return false;
    }

    /**
     * Whether a run may contain writes that came after a segment: the run is at least as new as the segment's run of the same shard. If the
     * segment lacks that shard, any of its runs is used for the comparison. Run IDs sort by creation.
     */
    private static boolean mayHaveLaterWrites(int shard, FileId runId, Segment segment) {
        boolean hasShard = segment.runs().stream().anyMatch(required -> required.shard() == shard);
        return segment.runs().stream()
                .anyMatch(required -> (!hasShard || required.shard() == shard) && runId.compareTo(required.id()) >= 0);
    }

    /**
     * The latest moment at or before a time. A time in a gap, before the first moment or after the last one is refused, and so is a second
     * whose moment was recorded too late (see {@link MomentLimits}).
     *
     * @param occurrence chooses among several moments with this time, counting from 1; 0 refuses an ambiguous time
     */
    public RestorePoint at(Instant time, int occurrence) {
        return searchOrSalvage(time, () -> {
            List<Match> periodicMatches = new ArrayList<>(); // several if the time occurs twice
            List<Instant> nearbyTimes = new ArrayList<>();
            for (Segment covering : segmentsAt(time)) {
                List<RecordedMoment> moments = covering.readMoments();
                moments.forEach(moment -> nearbyTimes.add(moment.time()));
                if (moments.isEmpty() || isCutShortBefore(time, covering, moments.getLast())) {
                    String damage = covering.file().readAll().damage();
                    throw missingMoment("has no restore point at " + time + ". " + damage, time, nearbyTimes);
                }
                moments.stream()
                        .filter(moment -> !moment.time().isAfter(time))
                        .reduce((earlier, later) -> later)
                        .ifPresent(moment -> periodicMatches.add(new Match(covering, moment)));
            }
            List<Match> matches = preferExactMoment(periodicMatches, time);
            if (matches.isEmpty()) {
                throw missingMoment("has no restore point at " + time + describeGapAt(time), time, nearbyTimes);
            }
            Match chosen = selectOccurrence(matches, time.toString(), occurrence);
            // A periodic moment is taken at most MAX_LEAD before each full second. An older match means that the
            // moment for the requested second was not taken in time.
            Instant earliest = time.truncatedTo(ChronoUnit.SECONDS).minus(MomentLimits.MAX_LEAD);
            if (chosen.moment.time().isBefore(earliest)) {
                throw missingMoment(
                        "has no restore point at " + time + ", because recording was delayed at that time",
                        time,
                        nearbyTimes);
            }
            return toRestorePoint(chosen, List.of());
        });
    }

    /** Returns the last exact moment that is at least as close to the time, if there is one and the time is not ambiguous. */
    private List<Match> preferExactMoment(List<Match> periodic, Instant time) {
        Instant since = periodic.isEmpty() ? time : periodic.getFirst().moment.time();
        Segment exact = timeline.exactSegments()
                .filter(segment -> !segment.lastTime().isBefore(since)
                        && !segment.lastTime().isAfter(time))
                .reduce((earlier, later) -> later)
                .orElse(null);
        return exact == null || periodic.size() > 1 ? periodic : List.of(new Match(exact, exact.last()));
    }

    /** Whether a damaged line ends the segment's readable moments before the time. */
    private static boolean isCutShortBefore(Instant time, Segment segment, RecordedMoment lastReadable) {
        return lastReadable.time().isBefore(time) && lastReadable.time().isBefore(segment.lastTime());
    }

    private String describeGapAt(Instant time) {
        return backup.gaps().stream()
                .filter(gap -> gap.from().isBefore(time) && gap.to().isAfter(time))
                .map(gap -> ". That time is in a gap that occurred because " + gap.why())
                .findFirst()
                .orElse("");
    }

    /** The segments that contain a time, including the interval up to a next segment that follows without a gap. */
    private List<Segment> segmentsAt(Instant time) {
        List<Segment> segments = timeline.periodicSegments();
        List<Segment> result = new ArrayList<>();
        for (int i = 0; i < segments.size(); i++) {
            Segment segment = segments.get(i);
            Segment next = i + 1 < segments.size() ? segments.get(i + 1) : null;
            boolean extendsToNext = next != null && next.gapReason() == null && time.isBefore(next.firstTime());
            if (segment.spans(time) || (extendsToNext && !time.isBefore(segment.firstTime()))) {
                result.add(segment);
            }
        }
        return result;
    }

    /** The moment that has this name. {@code occurrence} is as for {@link #at}. */
    public RestorePoint named(String name, int occurrence) {
        if (name.matches("[^#]+#[1-9]\\d{0,5}")) { // NAME#2 means the second moment with that name
            int separator = name.indexOf('#');
            return named(name.substring(0, separator), Integer.parseInt(name.substring(separator + 1)));
        }
        List<Match> matches = timeline.namedSegments().stream()
                .filter(segment -> segment.file().name().equals(name))
                .map(segment -> new Match(segment, segment.last()))
                .toList();
        Optional<Instant> recordedTime = backup.metadata().namedMomentFiles.stream()
                .filter(file -> file.name().equals(name))
                .map(file -> file.first().time())
                .findFirst();
        if (recordedTime.isEmpty()) {
            List<String> names = backup.namedMoments().stream()
                    .map(BackupFolder.NamedMoment::name)
                    .toList();
            throw new OperatorNeededException(errorPrefix("has no restore point named '" + name + "'")
                    + (names.isEmpty()
                            ? "It has no named restore points; specify a time"
                            : "Specify a time, or a name such as "
                                    + String.join(" or ", names.subList(Math.max(0, names.size() - 5), names.size()))));
        }
        return searchOrSalvage(recordedTime.get(), () -> {
            if (matches.isEmpty()) {
                throw missingMoment(
                        "is missing a shard's writes that are needed for the restore point '" + name + "' ("
                                + recordedTime.get() + ")",
                        recordedTime.get(),
                        List.of());
            }
            // If several key losses have this name, the first is the default.
            boolean areLosses =
                    matches.stream().allMatch(match -> match.segment.file().incident() != null);
            Match chosen = selectOccurrence(matches, name, areLosses ? Math.max(1, occurrence) : occurrence);
            return toRestorePoint(chosen, alternativeWarnings(chosen.segment));
        });
    }

    /**
     * Warns if the chosen moment precedes a key loss whose start is uncertain, and lists the other candidate moments of that loss. Only a
     * candidate of kind LAST is known to be right before the loss; PEAK is the last peak of the key count.
     */
    private List<String> alternativeWarnings(Segment chosen) throws IOException {
        RecordedIncident incident = chosen.file().incident();
        if (incident == null) {
            return List.of();
        }
        List<String> warnings = new ArrayList<>();
        if (incident.candidate() == LossCandidate.PEAK) {
            warnings.add("An older Lockstep version chose this restore point for having the most keys, so it may not be"
                    + " the last restore point before the data loss. The loss was detected at "
                    + incident.time()
                    + backup.findLastMoment((moment, _) -> moment.time().isBefore(incident.time()))
                            .filter(moment -> moment.time().isAfter(chosen.lastTime()))
                            .map(moment -> ". The last restore point before that time has "
                                    + RecordedIncident.formatCount(moment.keyCount())
                                    + " keys; select it with --until "
                                    + moment.time())
                            .orElse(". The backup has no later restore point before that time"));
        } else if (incident.candidate() != LossCandidate.LAST) {
            warnings.add("The source lost keys, but it is unclear when the loss began. Of the restore points that may"
                    + " predate the loss, this is the " + incident.candidateLabel() + ". It has "
                    + RecordedIncident.formatCount(chosen.last().keyCount())
                    + " keys. If you know when the loss began, pass that time to --until");
        }
        for (Segment other : timeline.namedSegments()) {
            if (!other.equals(chosen)
                    && (incident.isSameLoss(other.file().incident())
                            || other.file().name().equals(chosen.file().name()))) {
                warnings.add("Another restore point that may precede the loss is '" + timeline.uniqueName(other)
                        + "' at " + other.lastTime() + ", with "
                        + RecordedIncident.formatCount(other.last().keyCount()) + " keys");
            }
        }
        return Collections.unmodifiableList(warnings);
    }

    /**
     * Picks one of several moments with the same time or name, which occur if the clock was set back or the folder has the files of two
     * backups. An {@code occurrence} of 0 (not specified) is accepted only if all matches have the same replication positions.
     */
    private Match selectOccurrence(List<Match> matches, String requested, int occurrence) {
        List<Position> firstPositions = matches.getFirst().moment.positions();
        boolean haveSamePositions =
                matches.stream().allMatch(match -> match.moment.positions().equals(firstPositions));
        if (occurrence > matches.size() || (occurrence == 0 && !haveSamePositions)) {
            StringJoiner choices = new StringJoiner(", or ");
            for (int i = 0; i < matches.size(); i++) {
                long keys = matches.get(i).moment.keyCount();
                String size = keys < 0 ? "" : " with " + RecordedIncident.formatCount(keys) + " keys";
                choices.add("'" + requested + "#" + (i + 1) + "'" + size);
            }
            String problem = "has " + Plural.of(matches.size(), "restore point") + " matching " + requested;
            throw new OperatorNeededException(
                    errorPrefix(problem) + "Choose one of the following (oldest first): " + choices);
        }
        return matches.get(Math.max(0, occurrence - 1));
    }

    /** Runs the search. If it finds no moment and salvage is allowed, salvages the writes up to {@code salvageUntil} instead. */
    private RestorePoint searchOrSalvage(Instant salvageUntil, Search search) {
        try {
            try {
                return search.run();
            } catch (MomentMissingException e) {
                RestorePoint salvaged = allowsSalvage ? Salvage.findRestorePoint(backup, salvageUntil) : null;
                if (salvaged == null) {
                    throw new OperatorNeededException(String.valueOf(e.getMessage()), e);
                }
                return salvaged;
            }
        } catch (IOException e) {
            throw BackupFolder.unreadable(backup.folder(), e);
        }
    }

    /** Collects each shard's files up to the moment's offset. Throws if reading them reveals damage. */
    private RestorePoint toRestorePoint(Match match, List<String> initialWarnings)
            throws IOException, MomentMissingException {
        MomentFile file = match.segment.file();
        Instant time = match.moment.time();
        MomentFile.Content content = file.readAll(); // the match may have outdated slots, or follow a damaged line
        RecordedMoment moment = content.moments().stream()
                .filter(candidate -> candidate.time().equals(time))
                .findFirst()
                .orElseThrow(() -> new MomentMissingException(errorPrefix("cannot be restored to " + time)
                        + content.damage() + ". Choose an earlier time" + salvageHint()));
        Map<Path, String> damage = new LinkedHashMap<>();
        List<RestorePoint.Shard> shards = new ArrayList<>();
        BitSet uncoveredSlots = SlotSets.all();
        for (int i = 0; i < match.segment.runs().size(); i++) {
            BackupRun run = match.segment.runs().get(i);
            RecordedMoment.ShardState shard = moment.shards().get(i);
            List<ServerFiles.Part> parts = run.filesUpTo(shard.position().offset(), damage::put);
            shards.add(RestorePoint.Shard.of(run, parts, shard.slots()));
            uncoveredSlots.andNot(shard.slots().all());
        }
        if (!damage.isEmpty()) {
            throw new MomentMissingException(errorPrefix("cannot be restored to " + time)
                    + String.join(". ", damage.values()) + ". " + damageAdvice(backup, damage.keySet(), time));
        }
        List<String> warnings = new ArrayList<>(initialWarnings);
        if (!uncoveredSlots.isEmpty()) {
            warnings.add(
                    "No shard in this restore point covers slots " + SlotRange.abbreviate(SlotRange.of(uncoveredSlots))
                            + ". If these slots were assigned on the source, then " + file.path()
                            + " is damaged, and the keys in these slots will not be restored");
        }
        boolean isNamed = !file.name().isEmpty();
        boolean isExact = isNamed && file.incident() == null;
        String name = isNamed ? file.name() : null;
        return new RestorePoint(time, isExact, name, shards, warnings, /* salvageLosses= */ List.of());
    }

    /** What to do about a moment whose files have turned out to be damaged. */
    public static String damageAdvice(BackupFolder backup, Collection<Path> damagedFiles, Instant moment) {
        Instant other = backup.withDamaged(damagedFiles).latestUpTo(moment).orElse(null);
        if (moment.equals(other)) {
            return "This restore point can also be rebuilt from an older snapshot: add --salvage to use it";
        }
        return "Use another copy of the files"
                + (other == null ? "" : ", or choose an earlier restore point: the latest undamaged one is " + other)
                + SALVAGE_HINT;
    }

    private String errorPrefix(String problem) {
        StringBuilder text = new StringBuilder("The backup in " + backup.folder() + " " + problem + ". ");
        backup.damage().stream().limit(3).forEach(line -> text.append(line).append(". "));
        return text.toString();
    }

    private String salvageHint() {
        boolean hasNoRuns =
                backup.runs().isEmpty() && backup.metadata().unindexedRuns.isEmpty();
        return allowsSalvage || hasNoRuns ? "" : SALVAGE_HINT;
    }

    /** @param nearbyTimes times of moments inside segments; the timeline knows only each segment's first and last */
    private MomentMissingException missingMoment(String problem, @Nullable Instant time, List<Instant> nearbyTimes) {
        TreeSet<Instant> usable = new TreeSet<>(nearbyTimes);
        timeline.selectableByTime().forEach(segment -> usable.addAll(List.of(segment.firstTime(), segment.lastTime())));
        if (time == null || usable.isEmpty()) {
            return new MomentMissingException(errorPrefix(problem)
                    + "A restore point requires a complete snapshot of every shard" + salvageHint());
        }
        String nearest = Stream.concat(
                        Stream.ofNullable(usable.floor(time)).map(before -> "the nearest earlier one is " + before),
                        Stream.ofNullable(usable.ceiling(time)).map(after -> "the nearest later one is " + after))
                .collect(Collectors.joining(", and "));
        return new MomentMissingException(errorPrefix(problem) + "Choose another time: " + nearest
                + (backup.damage().isEmpty() ? "" : salvageHint()));
    }
}
