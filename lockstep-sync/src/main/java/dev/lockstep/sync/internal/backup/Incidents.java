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
public final class Incidents {
    /** The stream shows a flush, and the moments show its effect. Both should come into one report. */
    private static final Duration GATHERING = Duration.ofSeconds(2);

    /** Some applications flush all the time. */
    private static final Duration BETWEEN_EQUALS = Duration.ofSeconds(10);

    /** A source that shrinks more slowly than by half in this time is left alone. */
    private static final Duration MEMORY = Duration.ofDays(1);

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

    /** @param full the last moment that had the keys */
    private record Loss(RecordedMoment full, RecordedIncident incident) {}

    private final List<Flush> flushes = new ArrayList<>();
    private final List<Loss> losses = new ArrayList<>();
    private final Map<String, Instant> flushedAt = new HashMap<>();
    private @Nullable RecordedMoment last;
    private @Nullable RecordedMoment full;
    private long most;

    /** Goes on from what the folder has seen since its last loss, so that one between two runs is noticed too. */
    public Incidents(BackupFolder backup) {
        Instant since = Stream.concat(
                        backup.named().stream()
                                .map(BackupFolder.Named::incident)
                                .filter(Objects::nonNull)
                                .filter(RecordedIncident::lostMost)
                                .map(RecordedIncident::time),
                        backup.latestTime().map(time -> time.minus(MEMORY)).stream())
                .max(Comparator.naturalOrder())
                .orElse(Instant.MIN);
        backup.periods().stream()
                .map(BackupFolder.Period::last)
                .filter(moment -> !moment.time().isBefore(since))
                .forEach(this::see);
        losses.removeIf(loss -> !loss.incident.lostMost());
    }

    /** Call this for each moment by the clock. */
    public synchronized void see(RecordedMoment moment) {
        long keys = moment.keys();
        if (keys < 0) {
            return;
        }
        RecordedMoment before = last;
        boolean isNew = before != null && !moment.histories().containsAll(before.histories());
        if (full != null && 2 * keys < most && (most > RecordedIncident.FEW_KEYS || (isNew && keys == 0))) {
            String what = (isNew ? "The source has come back with " : "The source has only ")
                    + RecordedIncident.count(keys) + " of " + RecordedIncident.count(most) + " keys";
            losses.add(new Loss(full, new RecordedIncident(moment.time(), what, true)));
            most = 0;
        } else if (before != null && isNew) {
            emptiedShard(before, moment)
                    .ifPresent(what -> losses.add(new Loss(before, new RecordedIncident(moment.time(), what, false))));
        }
        if (full == null || Duration.between(full.time(), moment.time()).abs().compareTo(MEMORY) > 0) {
            most = 0;
        }
        if (keys >= most - most / 100) {
            most = Math.max(most, keys);
            full = moment;
        }
        last = moment;
    }

    private static Optional<String> emptiedShard(RecordedMoment before, RecordedMoment now) {
        return before.shards().stream()
                .flatMap(was -> now.shards().stream()
                        .filter(is -> is.slots().equals(was.slots())
                                && !is.position()
                                        .history()
                                        .equals(was.position().history())
                                && 2 * is.keys() < was.keys()
                                && (is.keys() == 0 || was.keys() > RecordedIncident.FEW_KEYS))
                        .map(is -> "The shard with the slots " + is.slots() + " has come back with "
                                + RecordedIncident.count(is.keys()) + " of " + RecordedIncident.count(was.keys())
                                + " keys"))
                .findFirst();
    }

    synchronized void see(Flush flush) {
        flushedAt
                .values()
                .removeIf(time -> Duration.between(time, flush.time).abs().compareTo(BETWEEN_EQUALS) > 0);
        if (flushedAt.putIfAbsent(flush.what(), flush.time) == null) {
            flushes.add(flush);
        } else if (flushes.stream().anyMatch(other -> other.what().equals(flush.what()))
                && flushes.stream()
                        .noneMatch(other ->
                                other.shard == flush.shard && other.what().equals(flush.what()))) {
            flushes.add(flush); // the moment must precede it on each shard
        }
    }

    /** Whether a moment that must stay has no name yet. */
    public synchronized boolean hasUnnamed() {
        return !losses.isEmpty();
    }

    /**
     * Writes a named moment for each incident that is some seconds old.
     *
     * @param now {@link Instant#MAX} for all
     * @param warnings gets a text for each
     */
    public void name(BackupFolder backup, Path folder, Instant now, Consumer<String> warnings) throws IOException {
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
            add(backup, folder, flushed.get(0).command.toLowerCase(Locale.ROOT), beforeFlush, incident, warnings);
        } else if (!flushed.isEmpty()) {
            warnings.accept(flushed.get(0).what() + NO_MOMENT);
        }
        for (Loss loss : lost) {
            RecordedMoment full = backup.lastBefore(
                            (moment, runs) -> !moment.time().isAfter(loss.full.time()))
                    .orElse(null);
            boolean isTold =
                    beforeFlush != null && full != null && beforeFlush.keys() >= full.keys() - full.keys() / 10;
            if (full != null && !isTold) {
                add(backup, folder, "loss", full, loss.incident, warnings);
            } else if (full == null) {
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
        // One shard alone has a state at any position, so not even the last writes are lost.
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
            Path folder,
            String kind,
            RecordedMoment moment,
            RecordedIncident incident,
            Consumer<String> warnings)
            throws IOException {
        String name = MomentLog.nameOf("before-" + kind, incident.time());
        if (!backup.hasName(name)) {
            MomentLog.addNamed(folder, name, moment, incident);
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
