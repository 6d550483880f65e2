package dev.lockstep.sync.internal.archive;

import dev.lockstep.sync.LossCandidate;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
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
 * What a backup keeps: the moments since a time, the last ones of the run before the latest, and the {@linkplain #pinned pinned}
 * ones. It keeps all while it has no sound moment. Immutable.
 */
public final class Retention {
    /** The head stops listing a file so long before its deletion, so that a slow copy by tar misses no file that its head lists. */
    private static final Duration UNLISTED_BEFORE = Duration.ofHours(1);

    private static final String RELEASED = ".released";

    /** How well the start of a loss is known, best first. */
    private enum Precision {
        SECONDS,
        MINUTES,
        HOURS
    }

    private final BackupFolder backup;
    private final List<MomentFile> moments;
    private final Set<Path> runs = new HashSet<>();

    private Retention(BackupFolder backup, Instant horizon) {
        this.backup = backup;
        Timeline timeline = backup.timeline();
        List<Timeline.Stretch> all = timeline.stretches();
        List<Timeline.Stretch> kept = new ArrayList<>(sinceTheRunBefore(all));
        timeline.latest().ifPresent(kept::add);
        kept.addAll(pinned(timeline));
        Stream.concat(all.stream(), timeline.named().stream())
                .filter(one -> !one.last().time().isBefore(horizon))
                .forEach(kept::add);

        Set<Path> needed = kept.stream().map(one -> one.file().path()).collect(Collectors.toSet());
        List<MomentFile> byClock = backup.files().byClock;
        this.moments = backup.momentFiles().stream()
                .filter(file -> all.isEmpty()
                        || needed.contains(file.path())
                        || !file.last().time().isBefore(horizon)
                        || file.path().equals(byClock.get(byClock.size() - 1).path())) // it may be being written
                .toList();
        kept.forEach(one -> one.runs().forEach(run -> runs.add(run.folder())));
        // A run that no moment needs may still hold the last writes before a failure.
        backup.runs().stream()
                .filter(run -> all.isEmpty() || !run.writtenAt().isBefore(horizon))
                .forEach(run -> runs.add(run.folder()));
        timeline.lastByClock().ifPresent(last -> last.runs().forEach(this::keepTheOneBefore));
    }

    /** The last stretch that needs other runs than the latest does, and all after it. If there is none, only the latest. */
    private static List<Timeline.Stretch> sinceTheRunBefore(List<Timeline.Stretch> all) {
        int latest = all.size() - 1;
        for (int from = latest - 1; from >= 0; from--) {
            if (!all.get(from).runs().equals(all.get(latest).runs())) {
                return all.subList(from, all.size());
            }
        }
        return all.subList(Math.max(0, latest), all.size());
    }

    private void keepTheOneBefore(Run latest) {
        backup.runs().stream()
                .filter(run -> run.shard() == latest.shard()
                        && run.serial().compareTo(latest.serial()) < 0
                        && run.intactEnd() >= 0)
                .reduce((earlier, later) -> later)
                .ifPresent(run -> runs.add(run.folder()));
    }

    /**
     * The candidates of the largest loss of at least each precision. A daily decline by half counts as a loss and begins at the peak, so it would
     * otherwise displace every other.
     */
    static List<Timeline.Stretch> pinned(Timeline timeline) {
        return Stream.of(Precision.values())
                .flatMap(precision -> largestLoss(timeline, precision).stream())
                .flatMap(one -> Stream.concat(Stream.of(one), timeline.candidatesWith(one).stream()))
                .distinct()
                .toList();
    }

    /** The moment with the most keys before a loss of most of them, of those that nobody has released. */
    private static Optional<Timeline.Stretch> largestLoss(Timeline timeline, Precision minPrecision) {
        return timeline.named().stream()
                .filter(one ->
                        mayBePinned(one.file()) && precision(timeline, one).compareTo(minPrecision) <= 0)
                .reduce((earlier, later) ->
                        later.last().keys() >= earlier.last().keys() ? later : earlier);
    }

    private static Precision precision(Timeline timeline, Timeline.Stretch moment) {
        RecordedIncident incident = moment.file().incident();
        if (incident != null && incident.candidate() == LossCandidate.LAST) {
            return Precision.SECONDS;
        }
        List<Instant> times = timeline.candidatesWith(moment).stream()
                .map(one -> one.last().time())
                .toList();
        boolean isWithinAnHour =
                times.size() > 1 && times.get(0).plus(Duration.ofHours(1)).isAfter(times.get(times.size() - 1));
        return isWithinAnHour ? Precision.MINUTES : Precision.HOURS;
    }

    private static boolean mayBePinned(MomentFile file) {
        RecordedIncident incident = file.incident();
        return incident != null && incident.lostMost() && Files.notExists(released(file));
    }

    /** The name of the larger loss that keeps a moment from being pinned. */
    public static Optional<String> pinnedInsteadOf(BackupFolder backup, String name) {
        Timeline timeline = backup.timeline();
        return timeline.named().stream()
                .filter(one -> one.file().name().equals(name)
                        && mayBePinned(one.file())
                        && !pinned(timeline).contains(one))
                .findFirst()
                .flatMap(one -> largestLoss(timeline, precision(timeline, one)))
                .map(timeline::uniqueName);
    }

    private static Path released(MomentFile file) {
        return file.path().resolveSibling(file.path().getFileName() + RELEASED);
    }

    /**
     * Lets the moment before a loss expire as any other, with the other candidates of that loss. A backup may be running.
     *
     * @throws OperatorNeededException if there is no such moment
     */
    public static void release(BackupFolder backup, String name) throws IOException {
        Timeline timeline = backup.timeline();
        List<RecordedIncident> losses = backup.files().named.stream()
                .filter(file -> timeline.uniqueName(file).equals(name))
                .flatMap(file -> Stream.ofNullable(file.incident()))
                .toList();
        if (losses.isEmpty()) {
            throw new OperatorNeededException("The backup in " + backup.folder() + " has no moment '" + name
                    + "' before a loss of keys. "
                    + pinned(timeline).stream()
                            .findFirst()
                            .map(one -> "The pinned one is " + timeline.uniqueName(one))
                            .orElse("No moment is pinned"));
        }
        for (MomentFile file : backup.files().named) {
            if (losses.stream().anyMatch(loss -> loss.isSameLoss(file.incident()))) {
                PrivateFiles.replace(released(file), "");
            }
        }
    }

    /**
     * Writes into the head of the folder what must be there.
     *
     * @param horizon moments before it expire
     * @param open the files of moments from this one on may grow
     */
    public static void updateHead(Archive archive, BackupFolder backup, Instant horizon, Serial open)
            throws IOException {
        Retention soon = new Retention(backup, horizon.plus(UNLISTED_BEFORE));
        Set<Path> sound =
                backup.timeline().named().stream().map(one -> one.file().path()).collect(Collectors.toSet());
        Map<String, FolderHead.Listed> listed = new HashMap<>();
        for (MomentFile file : soon.moments) {
            if (file.name().isEmpty() ? file.serial().compareTo(open) < 0 : sound.contains(file.path())) {
                listed.put(
                        backup.folder().relativize(file.path()).toString(),
                        new FolderHead.Listed(
                                file.size(), file.first().time(), file.last().time()));
            }
        }
        for (Run run : backup.runs()) {
            if (soon.runs.contains(run.folder())) {
                RunIndex index = run.index();
                listed.put(
                        backup.folder().relativize(index.handedAs()).toString(),
                        new FolderHead.Listed(0, index.begun(), index.begun()));
            }
        }
        // Damage stays known until its moments would have expired, and the backup has newer snapshots.
        Instant renewed = backup.timeline().lastByClock().stream()
                .flatMap(last -> last.runs().stream())
                .map(run -> run.index().begun())
                .min(Comparator.naturalOrder())
                .orElse(Instant.EPOCH);
        backup.files().unmet.forEach((path, entry) -> {
            if (!entry.last().isBefore(horizon) || !entry.last().isBefore(renewed)) {
                listed.put(path, entry);
            }
        });
        archive.updateHead(listed);
    }

    /**
     * Deletes the moments that it does not keep, and the runs that no other moment needs.
     *
     * @param beingWritten the runs that are being written
     * @return the runs that it has deleted
     */
    public static List<Path> apply(BackupFolder backup, Instant horizon, Set<Path> beingWritten) throws IOException {
        Retention kept = new Retention(backup, horizon);
        Set<Path> keptMoments = kept.moments.stream().map(MomentFile::path).collect(Collectors.toSet());
        List<MomentFile> moments = backup.momentFiles().stream()
                .filter(file -> !keptMoments.contains(file.path()))
                .toList();
        List<Path> runs = backup.runs().stream()
                .map(Run::folder)
                .filter(run -> !kept.runs.contains(run) && !beingWritten.contains(run))
                .distinct()
                .toList();
        if (!moments.isEmpty() || !runs.isEmpty()) {
            backup.force();
        }
        // The moments go first, so that none is ever without its runs.
        for (MomentFile file : moments) {
            Files.deleteIfExists(file.path());
            Files.deleteIfExists(released(file));
        }
        for (Path run : runs) {
            PrivateFiles.rename(run, PrivateFiles.draft(run));
            PrivateFiles.delete(PrivateFiles.draft(run));
        }
        return runs;
    }
}
