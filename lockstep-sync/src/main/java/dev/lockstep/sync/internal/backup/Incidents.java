package dev.lockstep.sync.internal.backup;

import dev.lockstep.sync.LossCandidate;
import dev.lockstep.sync.internal.archive.BackupFolder;
import dev.lockstep.sync.internal.archive.MomentLimits;
import dev.lockstep.sync.internal.archive.MomentLog;
import dev.lockstep.sync.internal.archive.RecordedIncident;
import dev.lockstep.sync.internal.archive.RecordedMoment;
import dev.lockstep.sync.internal.archive.Retention;
import dev.lockstep.sync.internal.archive.Run;
import dev.lockstep.sync.internal.backup.LossDetector.Loss;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.topology.Position;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Names the moments before flushes and other losses of keys. Thread-safe. Time is an argument. */
final class Incidents {
    /** The stream shows a flush, and the moments show its effect. Both should come into one report. */
    private static final Duration GATHERING = Duration.ofSeconds(2);

    /** Equal flushes within this time are one incident, since some applications flush all the time. */
    private static final Duration BETWEEN_EQUAL_FLUSHES = Duration.ofSeconds(10);

    /** Parsing a day of moments takes seconds, so a start reads only the recent ones in full. */
    static final Duration FULL_REPLAY = Duration.ofMinutes(30);

    static final int REPLAY_STRIDE = 30;

    private static final String BEFORE_CLEAN_UP = "before-cleanup";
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

    private record NamedFlush(RecordedMoment moment, RecordedIncident incident) {

        /** The moment before a flush is more precise than one with about as many keys, unless that precedes an earlier step. */
        boolean supersedes(LossCandidate candidate, RecordedMoment other) {
            return moment.keys() >= other.keys() - other.keys() / 10
                    && (candidate != LossCandidate.EARLIEST
                            || !other.time().isBefore(moment.time().minus(GATHERING)));
        }
    }

    private final List<Flush> flushes = new ArrayList<>();
    private final List<Loss> losses = new ArrayList<>();
    private final Map<String, Instant> flushedAt = new HashMap<>();

    /** How many temporary keys of restores were removed, by second. */
    private final TreeMap<Long, Long> cleanUps = new TreeMap<>();

    private final LossDetector detector = new LossDetector(losses::add);

    /** Replays the folder's last day, so that it also notices a loss that began before this process did. */
    Incidents(BackupFolder backup) throws IOException {
        List<RecordedIncident> named = backup.named().stream()
                .map(BackupFolder.Named::incident)
                .filter(Objects::nonNull)
                .toList();
        Instant latest = backup.latestTime().orElse(Instant.EPOCH);
        Instant lastLoss = backup.named().stream()
                .flatMap(one -> Stream.ofNullable(one.incident())
                        .filter(incident -> incident.lostMost() || one.name().startsWith(BEFORE_CLEAN_UP)))
                .map(RecordedIncident::time)
                .max(Comparator.naturalOrder())
                .orElse(Instant.MIN);
        backup.replay(
                latest.minus(LossDetector.WINDOW),
                latest.minus(FULL_REPLAY),
                REPLAY_STRIDE,
                moment -> detector.replay(moment, lastLoss));
        losses.removeIf(loss -> named.stream().anyMatch(incident -> loss.isCoveredBy(incident.time())));
    }

    /** Call this for each moment by the clock. */
    synchronized void see(RecordedMoment moment) {
        detector.add(moment);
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

    /** A restore into the source has removed one of its temporary keys. */
    synchronized void seeCleanUp(Instant time) {
        cleanUps.merge(time.getEpochSecond(), 1L, Long::sum);
        cleanUps.headMap(time.minus(FULL_REPLAY).getEpochSecond()).clear();
    }

    /** Whether most of the other keys are still there. */
    private synchronized boolean isCleanUp(Loss loss) {
        KeyCounts.Sample before = loss.candidates().values().iterator().next();
        long removed = cleanUps.tailMap(before.time().getEpochSecond()).values().stream()
                .mapToLong(Long::longValue)
                .sum();
        return removed > 0 && 2 * loss.remainingKeys() >= before.keys() - removed;
    }

    /** It gets a name without a warning or a pin, so that the replay after a restart does not take it for a loss. */
    private static void nameCleanUp(Loss loss, BackupFolder backup) throws IOException {
        Optional<RecordedMoment> before =
                candidatesOf(loss, backup).values().stream().findFirst();
        if (before.isPresent()) {
            add(
                    backup,
                    MomentLog.nameOf(BEFORE_CLEAN_UP, loss.time()),
                    before.get(),
                    new RecordedIncident(
                            loss.time(), "A restore has removed its temporary keys", false, LossCandidate.LAST));
        }
    }

    /** Whether the moment before a loss has no name yet. Until it has one, retention would not keep it. */
    synchronized boolean hasUnnamed() {
        return !losses.isEmpty() || detector.hasPendingLoss();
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
            detector.reportIfEnded(now);
            boolean isDue = Stream.concat(
                            flushes.stream().map(Flush::time), losses.stream().map(Loss::time))
                    .anyMatch(time -> Duration.between(time, now).abs().compareTo(GATHERING) > 0);
            if (!isDue
                    || detector.hasPendingLoss()
                    || losses.stream().anyMatch(loss -> awaitsWrites(loss, backup, now))) {
                return;
            }
            flushed = List.copyOf(flushes);
            lost = List.copyOf(losses);
        }
        boolean lostMost = lost.stream().anyMatch(Loss::lostMost);
        RecordedMoment beforeFlush = flushed.isEmpty() ? null : before(flushed, backup);
        NamedFlush namedFlush = null;
        if (beforeFlush != null) {
            long left = backup.lastBefore((moment, runs) -> true)
                    .map(RecordedMoment::keys)
                    .orElse(-1L);
            RecordedIncident incident = new RecordedIncident(
                    flushed.get(0).time,
                    flushed.stream().map(Flush::what).distinct().collect(Collectors.joining(". "))
                            + where(flushed, beforeFlush),
                    lostMost || (left >= 0 && 2 * left < beforeFlush.keys()),
                    LossCandidate.LAST);
            String name = add(
                    backup,
                    MomentLog.nameOf("before-" + flushed.get(0).command.toLowerCase(Locale.ROOT), incident.time()),
                    beforeFlush,
                    incident);
            warnings.accept(incident.what() + ", seen at " + incident.time()
                    + advice(LossCandidate.LAST, name, beforeFlush) + expiryNote(backup, name));
            namedFlush = new NamedFlush(beforeFlush, incident);
        } else if (!flushed.isEmpty()) {
            warnings.accept(flushed.get(0).what() + NO_MOMENT);
        }
        for (Loss loss : lost) {
            if (loss.lostMost() && isCleanUp(loss)) {
                nameCleanUp(loss, backup);
            } else {
                nameMomentsBefore(loss, namedFlush, backup, warnings);
            }
        }
        synchronized (this) {
            flushes.subList(0, flushed.size()).clear();
            losses.subList(0, lost.size()).clear();
        }
    }

    /** Whether the moment before a loss may still become sound. A recorder lags behind the moments under load. */
    private static boolean awaitsWrites(Loss loss, BackupFolder backup, Instant now) {
        return backup.latestTime().filter(loss.latest().time()::isAfter).isPresent()
                && Duration.between(loss.time(), now).abs().compareTo(MomentLimits.LONGEST_DELAY) < 0;
    }

    private static void nameMomentsBefore(
            Loss loss, @Nullable NamedFlush flush, BackupFolder backup, Consumer<String> warnings) throws IOException {
        Map<LossCandidate, RecordedMoment> candidates = candidatesOf(loss, backup);
        if (candidates.isEmpty()) {
            warnings.accept(loss.what() + NO_MOMENT);
        }
        LossCandidate preferred = loss.candidates().keySet().iterator().next();
        RecordedIncident cause = new RecordedIncident(loss.time(), loss.what(), loss.lostMost(), preferred);
        if (flush != null) {
            candidates.entrySet().removeIf(entry -> flush.supersedes(entry.getKey(), entry.getValue()));
            if (!candidates.containsKey(preferred)) {
                cause = flush.incident; // so that the other candidates are pinned and released with the flush
            }
        }
        String firstName = null;
        StringBuilder text = new StringBuilder(loss.what() + ", seen at " + loss.time());
        for (Map.Entry<LossCandidate, RecordedMoment> entry : candidates.entrySet()) {
            RecordedIncident incident =
                    new RecordedIncident(cause.time(), cause.what(), cause.lostMost(), entry.getKey());
            String wanted = MomentLog.nameOf(RecordedIncident.BEFORE_LOSS, loss.time())
                    + (entry.getKey() == preferred ? "" : "-" + incident.candidateWord());
            String name = add(backup, wanted, entry.getValue(), incident);
            text.append(advice(entry.getKey(), name, entry.getValue()));
            firstName = firstName == null ? name : firstName;
        }
        if (firstName != null) {
            warnings.accept(text + expiryNote(backup, firstName));
        }
    }

    /** The sound moments to name, the preferred one first. */
    private static Map<LossCandidate, RecordedMoment> candidatesOf(Loss loss, BackupFolder backup) throws IOException {
        Map<LossCandidate, RecordedMoment> candidates = new EnumMap<>(LossCandidate.class);
        if (backup.momentOrEarlier(loss.latest().time(), loss.latest().keys()).isEmpty()) {
            return candidates;
        }
        for (Map.Entry<LossCandidate, KeyCounts.Sample> entry :
                loss.candidates().entrySet()) {
            backup.momentOrEarlier(entry.getValue().time(), entry.getValue().keys())
                    .or(() -> backup.periods().stream()
                            .map(BackupFolder.Period::first)
                            .findFirst()) // it has expired
                    .filter(moment -> !candidates.containsValue(moment))
                    .ifPresent(moment -> candidates.put(entry.getKey(), moment));
        }
        return candidates;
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

    /** Stores a moment unless an earlier attempt has, and returns its name. That gets a number if the wanted one is taken. */
    private static String add(BackupFolder backup, String wanted, RecordedMoment moment, RecordedIncident incident)
            throws IOException {
        BackupFolder current = reopen(backup);
        for (BackupFolder.Named stored : current.named()) {
            if (incident.equals(stored.incident())) {
                return stored.name();
            }
        }
        String name = wanted;
        for (int number = 2; current.hasName(name); number++) {
            name = wanted + "-" + number;
        }
        MomentLog.addNamed(backup.folder(), name, moment, incident);
        return name;
    }

    private static String advice(LossCandidate candidate, String name, RecordedMoment moment) {
        String subject = switch (candidate) {
            case LAST, PEAK -> "The moment before that";
            case EARLIEST -> "It is not known when the loss began. The earliest candidate, " + moment.time() + ",";
            case LATEST -> "The latest candidate, " + moment.time() + ",";
        };
        return ". " + subject + " has " + (moment.keys() < 0 ? "the" : RecordedIncident.count(moment.keys()))
                + " keys: restore it with --until " + name;
    }

    /** Empty unless a larger loss is pinned in place of this one. */
    private static String expiryNote(BackupFolder backup, String name) throws IOException {
        return Retention.pinnedInsteadOf(reopen(backup), name)
                .map(other -> ". It expires with --keep, because " + other
                        + " has more keys and is pinned. To pin this one instead, run backup --release " + other)
                .orElse("");
    }

    /** The backup warns of an {@link IOException}, and tries again. */
    private static BackupFolder reopen(BackupFolder backup) throws IOException {
        try {
            return backup.reopen();
        } catch (OperatorNeededException e) {
            throw new IOException(e.getMessage(), e);
        }
    }
}
