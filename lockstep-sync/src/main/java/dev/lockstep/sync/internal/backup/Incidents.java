package dev.lockstep.sync.internal.backup;

import dev.lockstep.sync.internal.archive.BackupFolder;
import dev.lockstep.sync.internal.archive.MomentLog;
import dev.lockstep.sync.internal.archive.RecordedIncident;
import dev.lockstep.sync.internal.archive.RecordedMoment;
import dev.lockstep.sync.internal.archive.Run;
import dev.lockstep.topology.Position;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Notices that a source has lost keys, and names the moment before that. Thread-safe. Time is an argument. */
final class Incidents {
    /** The stream shows a flush, and the moments show its effect. Both should come into one report. */
    private static final Duration GATHERING = Duration.ofSeconds(2);

    /** Equal flushes within this time are one incident, since some applications flush all the time. */
    private static final Duration BETWEEN_EQUAL_FLUSHES = Duration.ofSeconds(10);

    /** It is no incident if a source takes longer than this to lose half of its keys. */
    private static final Duration LOOK_BACK = Duration.ofDays(1);

    private static final String NO_MOMENT = ", and the backup has no moment from before that";

    /**
     * A command in the stream of a shard.
     *
     * @param before the position just before it
     * @param command such as {@code FLUSHALL}
     */
    record Flush(int shard, Path run, Position before, String command, int database, Instant time) {

        String what() {
            return "The source has run " + command + (command.equals("FLUSHDB") ? " in database " + database : "");
        }
    }

    /** @param withKeys the last moment that had the keys */
    private record Loss(RecordedMoment withKeys, RecordedIncident incident) {}

    private final List<Flush> flushes = new ArrayList<>();
    private final List<Loss> losses = new ArrayList<>();
    private final Map<String, Instant> flushedAt = new HashMap<>();
    private @Nullable RecordedMoment last;
    private @Nullable RecordedMoment withKeys;
    private long peakKeys;

    /** Replays the folder's moments since its last loss, so that it also notices a loss while no backup was running. */
    Incidents(BackupFolder backup) {
        Instant since = Stream.concat(
                        backup.named().stream()
                                .map(BackupFolder.Named::incident)
                                .filter(Objects::nonNull)
                                .filter(RecordedIncident::lostMost)
                                .map(RecordedIncident::time),
                        backup.latestTime().map(time -> time.minus(LOOK_BACK)).stream())
                .max(Comparator.naturalOrder())
                .orElse(Instant.MIN);
        backup.periods().stream()
                .map(BackupFolder.Period::last)
                .filter(moment -> !moment.time().isBefore(since))
                .forEach(this::see);
        losses.removeIf(loss -> !loss.incident.lostMost());
    }

    /** Call this for each moment by the clock. */
    synchronized void see(RecordedMoment moment) {
        long keys = moment.keys();
        if (keys < 0) {
            return;
        }
        RecordedMoment before = last;
        boolean hasNewHistory = before != null && !moment.histories().containsAll(before.histories());
        if (withKeys != null
                && 2 * keys < peakKeys
                && (peakKeys > RecordedIncident.FEW_KEYS || (hasNewHistory && keys == 0))) {
            String what = (hasNewHistory ? "The source has come back with " : "The source has only ")
                    + RecordedIncident.count(keys) + " of " + RecordedIncident.count(peakKeys) + " keys";
            losses.add(new Loss(withKeys, new RecordedIncident(moment.time(), what, true)));
            peakKeys = 0;
        } else if (before != null && hasNewHistory) {
            emptiedShard(before, moment)
                    .ifPresent(what -> losses.add(new Loss(before, new RecordedIncident(moment.time(), what, false))));
        }
        if (withKeys == null
                || Duration.between(withKeys.time(), moment.time()).abs().compareTo(LOOK_BACK) > 0) {
            peakKeys = 0;
        }
        if (keys >= peakKeys - peakKeys / 100) {
            peakKeys = Math.max(peakKeys, keys);
            withKeys = moment;
        }
        last = moment;
    }

    private static Optional<String> emptiedShard(RecordedMoment before, RecordedMoment now) {
        return before.shards().stream()
                .flatMap(earlier -> now.shards().stream()
                        .filter(later -> later.slots().equals(earlier.slots())
                                && !later.position()
                                        .history()
                                        .equals(earlier.position().history())
                                && 2 * later.keys() < earlier.keys()
                                && (later.keys() == 0 || earlier.keys() > RecordedIncident.FEW_KEYS))
                        .map(later -> "The shard with the slots " + later.slots() + " has come back with "
                                + RecordedIncident.count(later.keys()) + " of " + RecordedIncident.count(earlier.keys())
                                + " keys"))
                .findFirst();
    }

    synchronized void see(Flush flush) {
        flushedAt
                .values()
                .removeIf(time -> Duration.between(time, flush.time).abs().compareTo(BETWEEN_EQUAL_FLUSHES) > 0);
        if (flushedAt.putIfAbsent(flush.what(), flush.time) == null) {
            flushes.add(flush);
        } else if (flushes.stream().anyMatch(other -> other.what().equals(flush.what()))
                && flushes.stream()
                        .noneMatch(other ->
                                other.shard == flush.shard && other.what().equals(flush.what()))) {
            flushes.add(flush); // the moment must precede it on each shard
        }
    }

    /** Whether the moment before a loss has no name yet. Until it has one, retention would not keep it. */
    synchronized boolean hasUnnamed() {
        return !losses.isEmpty();
    }

    /**
     * Writes a named moment for each incident that is some seconds old.
     *
     * @param now {@link Instant#MAX} for all
     * @param warnings gets a text for each
     */
    void nameMomentsBefore(BackupFolder backup, Instant now, Consumer<String> warnings) throws IOException {
        List<Flush> flushed;
        List<Loss> lost;
        synchronized (this) {
            boolean isDue = Stream.concat(
                            flushes.stream().map(Flush::time), losses.stream().map(loss -> loss.incident.time()))
                    .anyMatch(time -> Duration.between(time, now).abs().compareTo(GATHERING) > 0);
            if (!isDue) {
                return;
            }
            flushed = List.copyOf(flushes);
            lost = List.copyOf(losses);
        }
        boolean lostMost = lost.stream().anyMatch(loss -> loss.incident.lostMost());
        RecordedMoment beforeFlush = flushed.isEmpty() ? null : before(flushed, backup);
        if (beforeFlush != null) {
            long left = backup.lastBefore((moment, runs) -> true)
                    .map(RecordedMoment::keys)
                    .orElse(-1L);
            RecordedIncident incident = new RecordedIncident(
                    flushed.get(0).time,
                    flushed.stream().map(Flush::what).distinct().collect(Collectors.joining(". "))
                            + where(flushed, beforeFlush),
                    lostMost || (left >= 0 && 2 * left < beforeFlush.keys()));
            add(backup, flushed.get(0).command.toLowerCase(Locale.ROOT), beforeFlush, incident, warnings);
        } else if (!flushed.isEmpty()) {
            warnings.accept(flushed.get(0).what() + NO_MOMENT);
        }
        for (Loss loss : lost) {
            RecordedMoment withKeys = backup.lastBefore(
                            (moment, runs) -> !moment.time().isAfter(loss.withKeys.time()))
                    .orElse(null);
            boolean isCoveredByFlush = beforeFlush != null
                    && withKeys != null
                    && beforeFlush.keys() >= withKeys.keys() - withKeys.keys() / 10;
            if (withKeys != null && !isCoveredByFlush) {
                add(backup, "loss", withKeys, loss.incident, warnings);
            } else if (withKeys == null) {
                warnings.accept(loss.incident.what() + NO_MOMENT);
            }
        }
        synchronized (this) {
            flushes.subList(0, flushed.size()).clear();
            losses.subList(0, lost.size()).clear();
        }
    }

    /** Empty for a source of one shard. */
    private static String where(List<Flush> flushed, RecordedMoment before) {
        List<String> slots = before.shards().stream()
                .filter(shard -> flushed.stream()
                        .anyMatch(flush ->
                                flush.before.history().equals(shard.position().history())))
                .map(shard -> shard.slots().toString())
                .toList();
        if (before.shards().size() == 1 || slots.isEmpty()) {
            return "";
        }
        return slots.size() == before.shards().size()
                ? " on all shards"
                : " on the shards of the slots " + String.join(", ", slots);
    }

    /** Null if the backup has no sound moment from before them. */
    private static @Nullable RecordedMoment before(List<Flush> flushed, BackupFolder backup) throws IOException {
        Flush first = flushed.get(0);
        RecordedMoment moment = backup.lastBefore((one, runs) -> !one.time().isAfter(first.time)
                        && flushed.stream().allMatch(flush -> isBefore(one, runs, flush)))
                .orElse(null);
        // A single shard can be restored at any position, so the moment is put right before the flush.
        return moment == null || moment.shards().size() > 1
                ? moment
                : new RecordedMoment(
                        first.time,
                        List.of(new RecordedMoment.Part(
                                first.before, moment.shards().get(0).slots(), moment.keys())));
    }

    private static boolean isBefore(RecordedMoment moment, List<Run> runs, Flush flush) {
        return IntStream.range(0, runs.size())
                .filter(i -> runs.get(i).shard() == flush.shard)
                .filter(i -> runs.get(i).folder().equals(flush.run)
                        || moment.shards().get(i).position().history().equals(flush.before.history()))
                .allMatch(i -> moment.shards().get(i).position().offset() <= flush.before.offset());
    }

    private static void add(
            BackupFolder backup,
            String kind,
            RecordedMoment moment,
            RecordedIncident incident,
            Consumer<String> warnings)
            throws IOException {
        String name = MomentLog.nameOf("before-" + kind, incident.time());
        if (!backup.hasName(name)) {
            MomentLog.addNamed(backup.folder(), name, moment, incident);
        }
        String unpinned = backup.named().stream()
                .filter(other -> incident.lostMost()
                        && other.isPinned()
                        && other.moment().keys() > moment.keys())
                .map(other -> ". It expires with --keep, because " + other.name()
                        + " has more keys and is pinned. To pin this one instead, run backup --release " + other.name())
                .findFirst()
                .orElse("");
        warnings.accept(incident.what() + ", seen at " + incident.time() + ". The moment before that has "
                + (moment.keys() < 0 ? "the keys" : RecordedIncident.count(moment.keys()) + " keys")
                + ": restore it with --until " + name + unpinned);
    }
}
