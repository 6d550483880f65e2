package dev.lockstep.sync.internal.backup.recorder;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.sync.LossCandidate;
import dev.lockstep.sync.internal.backup.archive.BackupFolder;
import dev.lockstep.sync.internal.backup.archive.BackupRun;
import dev.lockstep.sync.internal.backup.archive.MomentLimits;
import dev.lockstep.sync.internal.backup.archive.MomentLog;
import dev.lockstep.sync.internal.backup.archive.RecordedIncident;
import dev.lockstep.sync.internal.backup.archive.RecordedMoment;
import dev.lockstep.sync.internal.backup.archive.RecordedMoment.ShardState;
import dev.lockstep.sync.internal.backup.archive.Retention;
import dev.lockstep.sync.internal.backup.archive.ShardSlots;
import dev.lockstep.sync.internal.backup.recorder.KeyCountDropDetector.Loss;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.SlotRange;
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

/**
 * Tracks incidents at a backup's source: flushes seen in the replication streams, and key losses seen in the key counts. Incidents are
 * queued, and a few seconds later {@link #recordDueIncidents} names the moment before each, and tells the user how to restore it.
 * Thread-safe.
 *
 * <p>A {@code Loss} suggests <em>candidate</em> moments: LAST is right before a sudden loss, while EARLIEST and LATEST bound an uncertain
 * start. The moments before the largest losses of most keys are <em>pinned</em>, which exempts them from expiry. A <em>clean-up</em> is an
 * apparent loss: a restore into the source has deleted its temporary (staging) keys.
 */
final class IncidentTracker {
    /** A flush appears both in the stream and in the key counts. Waiting this long merges the two into one report. */
    private static final Duration COALESCE_WINDOW = Duration.ofSeconds(2);

    /** Equal flushes within this time are one incident, since some applications flush all the time. */
    private static final Duration FLUSH_DEDUP_WINDOW = Duration.ofSeconds(10);

    /** Parsing a day of moments takes seconds, so a start reads only the recent ones in full. */
    static final Duration FULL_REPLAY_WINDOW = Duration.ofMinutes(30);

    /** Outside that window, only one in this many moments is replayed. */
    static final int REPLAY_STRIDE = 30;

    private static final String NO_MOMENT_SUFFIX = ", and the backup has no earlier restore point";

    /**
     * A flush in the stream of a shard.
     *
     * @param positionBefore the position just before it
     * @param command such as {@code FLUSHALL}
     * @param time when the primary ran it
     */
    record Flush(
            int shard,
            Path run,
            Position positionBefore,
            String command,
            int database,
            Instant time,
            Instant receivedAt) {

        private boolean hasReplicationIdOf(ShardState state) {
            return positionBefore.replicationId().equals(state.replicationId());
        }

        String description() {
            return "The source has run " + command + (command.equals("FLUSHDB") ? " in database " + database : "");
        }
    }

    private record NamedFlush(RecordedMoment moment, RecordedIncident incident) {

        /**
         * Whether the moment before this flush makes a candidate redundant, by having at least 90% of its keys. An EARLIEST candidate from
         * well before the flush is never redundant, since it may precede an earlier stage of the loss.
         */
        boolean supersedes(LossCandidate candidate, RecordedMoment other) {
            return moment.keyCount() >= other.keyCount() - other.keyCount() / 10
                    && (candidate != LossCandidate.EARLIEST
                            || !other.time().isBefore(moment.time().minus(COALESCE_WINDOW)));
        }
    }

    private final List<Flush> pendingFlushes = new ArrayList<>();
    private final List<Loss> pendingLosses = new ArrayList<>();
    private final Map<String, Instant> flushTimeByDescription = new HashMap<>();

    /** How many temporary keys of restores were removed, by second. */
    private final TreeMap<Long, Long> stagingDeletionsBySecond = new TreeMap<>();

    /** Finds losses in the key counts. It holds a loss back while the count is still falling. */
    private final KeyCountDropDetector detector = new KeyCountDropDetector(pendingLosses::add);

    /** Replays the folder's last day, so that it also notices a loss that began before this process did. */
    IncidentTracker(BackupFolder backup) throws IOException {
        List<RecordedIncident> knownIncidents = backup.namedMoments().stream()
                .map(BackupFolder.NamedMoment::incident)
                .filter(Objects::nonNull)
                .toList();
        Instant latest = backup.latestTime().orElse(Instant.EPOCH);
        Instant lastRecordedLoss = backup.namedMoments().stream()
                .flatMap(namedMoment -> Stream.ofNullable(namedMoment.incident())
                        .filter(incident -> incident.lostMostKeys()
                                || namedMoment.name().startsWith(RecordedIncident.BEFORE_CLEAN_UP_PREFIX)))
                .map(RecordedIncident::time)
                .max(Comparator.naturalOrder())
                .orElse(Instant.MIN);
        backup.replay(
                latest.minus(KeyCountDropDetector.WINDOW),
                latest.minus(FULL_REPLAY_WINDOW),
                REPLAY_STRIDE,
                moment -> detector.replay(moment, lastRecordedLoss));
        // The replay has queued the losses that it found. Drop those that an earlier process has recorded.
        pendingLosses.removeIf(loss -> knownIncidents.stream().anyMatch(incident -> loss.isCoveredBy(incident.time())));
    }

    /** Must be called for each periodic moment. */
    synchronized void onMoment(RecordedMoment moment) {
        detector.add(moment);
    }

    /** Queues a flush, unless it repeats a recent one. The same flush on another shard joins the first one while that is still queued. */
    synchronized void onFlush(Flush flush) {
        flushTimeByDescription
                .values()
                .removeIf(time -> Duration.between(time, flush.time).abs().compareTo(FLUSH_DEDUP_WINDOW) > 0);
        boolean isFirst = flushTimeByDescription.putIfAbsent(flush.description(), flush.time) == null;
        List<Integer> queuedShards = pendingFlushes.stream()
                .filter(other -> other.description().equals(flush.description()))
                .map(Flush::shard)
                .toList();
        if (isFirst || (!queuedShards.isEmpty() && !queuedShards.contains(flush.shard))) {
            pendingFlushes.add(flush); // the named moment must precede the flush on each shard
        }
    }

    /** A restore into the source has removed one of its temporary keys. */
    synchronized void onStagingKeyDeleted(Instant time) {
        stagingDeletionsBySecond.merge(time.getEpochSecond(), 1L, Long::sum);
        stagingDeletionsBySecond
                .headMap(time.minus(FULL_REPLAY_WINDOW).getEpochSecond())
                .clear();
    }

    /** Whether the loss is only a restore deleting its temporary keys, with most other keys still present. */
    private synchronized boolean isCleanUp(Loss loss) {
        KeyCountSeries.Sample before = loss.preferred().getValue();
        long removed = stagingDeletionsBySecond.tailMap(before.time().getEpochSecond()).values().stream()
                .mapToLong(Long::longValue)
                .sum();
        return removed > 0 && 2 * loss.remainingKeys() >= before.keys() - removed;
    }

    /** Names the moment before a clean-up, without warning or pinning, so that the replay after a restart does not take it for a loss. */
    private static void nameCleanUp(Loss loss, BackupFolder backup) throws IOException {
        Optional<RecordedMoment> before =
                candidatesOf(loss, backup).values().stream().findFirst();
        if (before.isPresent()) {
            String name = MomentLog.timestampedName(RecordedIncident.BEFORE_CLEAN_UP_PREFIX, loss.time());
            String description = "A restore has removed its temporary keys";
            RecordedIncident incident =
                    new RecordedIncident(loss.time(), description, /* lostMostKeys= */ false, LossCandidate.LAST);
            storeNamedMoment(backup, name, before.get(), incident);
        }
    }

    /** Whether the moment before a loss has no name yet. Until it has one, retention would not keep it. */
    synchronized boolean hasUnnamedLoss() {
        return !pendingLosses.isEmpty() || detector.hasPendingLoss();
    }

    /**
     * Stores named moments for all queued incidents, once any of them is older than {@code COALESCE_WINDOW}. Does nothing while the key
     * count is still falling, or the writes before a loss are still arriving.
     *
     * @param now {@link Instant#MAX} to store all incidents without waiting
     * @param warnings receives a message for each incident
     */
    void recordDueIncidents(BackupFolder backup, Instant now, Consumer<String> warnings) throws IOException {
        List<Flush> dueFlushes;
        List<Loss> dueLosses;
        synchronized (this) {
            detector.reportIfEnded(now);
            boolean isDue = Stream.concat(
                            pendingFlushes.stream().map(Flush::receivedAt),
                            pendingLosses.stream().map(Loss::time))
                    .anyMatch(time -> Duration.between(time, now).abs().compareTo(COALESCE_WINDOW) > 0);
            if (!isDue
                    || detector.hasPendingLoss()
                    || pendingLosses.stream().anyMatch(loss -> awaitsWrites(loss, backup, now))) {
                return;
            }
            dueFlushes = List.copyOf(pendingFlushes);
            dueLosses = List.copyOf(pendingLosses);
        }
        boolean lostMostKeys = dueLosses.stream().anyMatch(Loss::lostMostKeys);
        NamedFlush namedFlush = dueFlushes.isEmpty() ? null : recordFlushes(dueFlushes, lostMostKeys, backup, warnings);
        for (Loss loss : dueLosses) {
            if (loss.lostMostKeys() && isCleanUp(loss)) {
                nameCleanUp(loss, backup);
            } else {
                recordLoss(loss, namedFlush, backup, warnings);
            }
        }
        synchronized (this) {
            pendingFlushes.subList(0, dueFlushes.size()).clear();
            pendingLosses.subList(0, dueLosses.size()).clear();
        }
    }

    /** Stores one named moment for all the flushes, and warns the user. Returns null if no restorable moment precedes them. */
    private static @Nullable NamedFlush recordFlushes(
            List<Flush> flushes, boolean lostMostKeys, BackupFolder backup, Consumer<String> warnings)
            throws IOException {
        Flush first = flushes.getFirst();
        RecordedMoment before = findMomentBefore(flushes, backup);
        if (before == null) {
            warnings.accept(first.description() + NO_MOMENT_SUFFIX);
            return null;
        }
        long remainingKeys = backup.findLastMoment((_, _) -> true)
                .map(RecordedMoment::keyCount)
                .orElse(-1L);
        RecordedIncident incident = new RecordedIncident(
                first.time,
                flushes.stream().map(Flush::description).distinct().collect(Collectors.joining(". "))
                        + describeShards(flushes, before),
                lostMostKeys || (remainingKeys >= 0 && 2 * remainingKeys < before.keyCount()),
                LossCandidate.LAST);
        String prefix = "before-" + first.command.toLowerCase(Locale.ROOT);
        String name = storeNamedMoment(backup, MomentLog.timestampedName(prefix, first.time), before, incident);
        warnings.accept(incident.description() + " (detected at " + incident.time() + ")"
                + restoreAdvice(LossCandidate.LAST, name, before) + expiryNote(backup, name));
        return new NamedFlush(before, incident);
    }

    /** Whether the moment before a loss may still become restorable. Under load, writes reach the folder later than moments. */
    private static boolean awaitsWrites(Loss loss, BackupFolder backup, Instant now) {
        Instant needed = loss.latestCandidate().time();
        return backup.latestTime().filter(needed::isAfter).isPresent()
                && Duration.between(loss.time(), now).abs().compareTo(MomentLimits.MAX_WRITE_DELAY) < 0;
    }

    /**
     * Stores each candidate moment of a loss under a name, and warns the user. Omits the candidates that a flush at the same time makes
     * redundant; {@code flush} is null if there was none.
     */
    private static void recordLoss(
            Loss loss, @Nullable NamedFlush flush, BackupFolder backup, Consumer<String> warnings) throws IOException {
        Map<LossCandidate, RecordedMoment> candidates = candidatesOf(loss, backup);
        if (candidates.isEmpty()) {
            warnings.accept(loss.description() + NO_MOMENT_SUFFIX);
        }
        LossCandidate preferred = loss.preferred().getKey();
        RecordedIncident cause = new RecordedIncident(loss.time(), loss.description(), loss.lostMostKeys(), preferred);
        if (flush != null) {
            candidates.entrySet().removeIf(entry -> flush.supersedes(entry.getKey(), entry.getValue()));
            if (!candidates.containsKey(preferred)) {
                cause = flush.incident; // so that the other candidates are pinned and released with the flush
            }
        }
        String firstName = null;
        StringBuilder text =
                new StringBuilder(loss.description() + " (possible data loss, detected at " + loss.time() + ")");
        for (Map.Entry<LossCandidate, RecordedMoment> entry : candidates.entrySet()) {
            RecordedIncident incident =
                    new RecordedIncident(cause.time(), cause.description(), cause.lostMostKeys(), entry.getKey());
            String preferredName = MomentLog.timestampedName(RecordedIncident.BEFORE_LOSS_PREFIX, loss.time())
                    + (entry.getKey() == preferred ? "" : "-" + incident.candidateLabel());
            String name = storeNamedMoment(backup, preferredName, entry.getValue(), incident);
            text.append(restoreAdvice(entry.getKey(), name, entry.getValue()));
            firstName = firstName == null ? name : firstName;
        }
        if (firstName != null) {
            warnings.accept(text + expiryNote(backup, firstName));
        }
    }

    /** The restorable moments of the loss's candidates, the preferred one first. Empty if not even the latest candidate has one. */
    private static Map<LossCandidate, RecordedMoment> candidatesOf(Loss loss, BackupFolder backup) throws IOException {
        Map<LossCandidate, RecordedMoment> candidates = new EnumMap<>(LossCandidate.class);
        KeyCountSeries.Sample latest = loss.latestCandidate();
        if (backup.momentOrEarlier(latest.time(), latest.keys()).isEmpty()) {
            return candidates;
        }
        for (Map.Entry<LossCandidate, KeyCountSeries.Sample> entry :
                loss.candidates().entrySet()) {
            backup.momentOrEarlier(entry.getValue().time(), entry.getValue().keys())
                    .or(() -> backup.periods().stream()
                            .map(BackupFolder.Period::first)
                            .findFirst()) // the candidate has expired: use the oldest moment
                    .filter(moment -> !candidates.containsValue(moment))
                    .ifPresent(moment -> candidates.put(entry.getKey(), moment));
        }
        return candidates;
    }

    /** Empty for a source of one shard. */
    private static String describeShards(List<Flush> dueFlushes, RecordedMoment before) {
        List<String> slots = before.shards().stream()
                .filter(shard -> dueFlushes.stream().anyMatch(flush -> flush.hasReplicationIdOf(shard)))
                .map(shard -> SlotRange.abbreviate(shard.slots().toString()))
                .toList();
        if (before.shards().size() == 1 || slots.isEmpty()) {
            return "";
        }
        return slots.size() == before.shards().size()
                ? " on all shards"
                : " on the shards with slots " + String.join(", ", slots);
    }

    /** Returns null if no restorable moment precedes the flushes. */
    private static @Nullable RecordedMoment findMomentBefore(List<Flush> dueFlushes, BackupFolder backup)
            throws IOException {
        Flush first = dueFlushes.getFirst();
        RecordedMoment moment = backup.findLastMoment(
                        (candidate, runs) -> !candidate.time().isAfter(first.time)
                                && dueFlushes.stream().allMatch(flush -> isBefore(candidate, runs, flush)))
                .orElse(null);
        // A single shard can be restored at any position, so make up a moment right before the flush.
        if (moment != null && moment.shards().size() == 1) {
            ShardSlots slots = moment.shards().getFirst().slots();
            return new RecordedMoment(
                    first.time, List.of(new ShardState(first.positionBefore, slots, moment.keyCount())));
        }
        return moment;
    }

    /** Whether the moment is not past the flush in the flushed shard. Offsets are comparable only within a run or a replication ID. */
    private static boolean isBefore(RecordedMoment moment, List<BackupRun> runs, Flush flush) {
        return IntStream.range(0, runs.size())
                .filter(i -> runs.get(i).shard() == flush.shard)
                .filter(i -> runs.get(i).folder().equals(flush.run)
                        || flush.hasReplicationIdOf(moment.shards().get(i)))
                .allMatch(i -> moment.offsetOf(i) <= flush.positionBefore.offset());
    }

    /** Stores a moment unless an earlier attempt has, and returns its name. A name that is taken gets a numeric suffix. */
    private static String storeNamedMoment(
            BackupFolder backup, String preferredName, RecordedMoment moment, RecordedIncident incident)
            throws IOException {
        BackupFolder current = reopen(backup);
        for (BackupFolder.NamedMoment stored : current.namedMoments()) {
            if (incident.equals(stored.incident())) {
                return stored.name();
            }
        }
        String name = preferredName;
        for (int number = 2; current.hasMomentNamed(name); number++) {
            name = preferredName + "-" + number;
        }
        MomentLog.addNamed(backup.folder(), name, moment, incident);
        return name;
    }

    private static String restoreAdvice(LossCandidate candidate, String name, RecordedMoment moment) {
        String subject = switch (candidate) {
            case LAST, PEAK -> "The last restore point before the loss";
            case EARLIEST ->
                "The exact start of the loss is unknown. The earliest candidate restore point, " + moment.time() + ",";
            case LATEST -> "The latest candidate restore point, " + moment.time() + ",";
        };
        if (moment.keyCount() < 0) {
            return ". " + subject + " can be restored with --until " + name;
        }
        return ". " + subject + " has " + RecordedIncident.formatCount(moment.keyCount())
                + " keys: restore it with --until " + name;
    }

    /** Empty unless a larger loss is pinned in place of this one. */
    private static String expiryNote(BackupFolder backup, String name) throws IOException {
        return Retention.pinnedInsteadOf(reopen(backup), name)
                .map(other -> ". The restore point '" + name + "' expires after the --keep period, because"
                        + " '" + other + "' is pinned in its place for a larger data loss."
                        + " To pin the new one instead, run lockstep backup --dir DIR --release " + other)
                .orElse("");
    }

    /** Converts failures to {@link IOException}, on which the backup warns and retries. */
    private static BackupFolder reopen(BackupFolder backup) throws IOException {
        try {
            return backup.reopen();
        } catch (OperatorNeededException e) {
            throw new IOException(e.getMessage(), e);
        }
    }
}
