package dev.lockstep.sync.internal.backup.recorder;

import dev.lockstep.sync.LossCandidate;
import dev.lockstep.sync.internal.backup.archive.RecordedIncident;
import dev.lockstep.sync.internal.backup.archive.RecordedMoment;
import dev.lockstep.sync.internal.backup.archive.RecordedMoment.ShardState;
import dev.lockstep.sync.internal.backup.recorder.KeyCountSeries.Drop;
import dev.lockstep.sync.internal.backup.recorder.KeyCountSeries.Sample;
import dev.lockstep.topology.SlotRange;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Detects mass key losses from the key counts in a backup's moments, and finds the moments before them. Not thread-safe.
 *
 * <p>A loss is <i>pending</i> once the count is below half of its peak within a day. It is reported when the count stops falling, so that
 * one deletion is one loss. The peak says little about when the loss began, since counts rise and fall with normal traffic (the <i>daily
 * cycle</i>). So {@link #locateStart} traces the loss back, and suggests up to three moments to restore, its <i>candidates</i>. LAST is
 * right before a sudden drop. EARLIEST and LATEST bound the start if that is ambiguous.
 *
 * <p>Every {@code int} is the index of a sample, and rates are in keys per millisecond. The <i>onset</i> is where the count began to fall
 * faster than the daily cycle explains. No search goes back beyond {@code minStart}. Deletions are <i>masked</i> if new keys offset them.
 * The bare factors, such as a third of a rate, are tolerances of the heuristics, and have no exact meaning.
 */
final class KeyCountDropDetector {
    /** It is no incident if a source takes longer than this to lose half of its keys. */
    static final Duration WINDOW = Duration.ofDays(1);

    private static final Duration TRIM_INTERVAL = Duration.ofMinutes(10);

    /** A script may pause for five seconds between its batches of deletions. */
    private static final Duration MAX_PAUSE = Duration.ofMillis(6_500);

    private static final Duration MAX_PENDING = Duration.ofMinutes(1);

    /** A drop is sudden if it takes a quarter of the remaining keys within this time. */
    private static final Duration SUDDEN_DROP_WINDOW = Duration.ofSeconds(30);

    /** A drop by a quarter within this time is taken for a part of the loss, and not for the daily cycle. */
    private static final Duration STEEP_DROP_WINDOW = Duration.ofMinutes(30);

    /** A pending loss continues while the count falls by more than this fraction per millisecond: 0.1% a second. */
    private static final double ONGOING_FRACTION_PER_MILLI = 0.001 / 1_000;

    /** A decline of 2% a second right before a sudden drop counts as part of that drop, even if the drop is much steeper. */
    private static final double ADJOINING_FRACTION_PER_MILLI = 0.02 / 1_000;

    /** Normal traffic is assumed to lower the count by at most this fraction of the peak per millisecond: 20% an hour. */
    private static final double DAILY_CYCLE_FRACTION_PER_MILLI = 0.2 / 3_600_000;

    /** A step down within this time before a deletion may be its first stage. */
    private static final Duration STAGE_WINDOW = Duration.ofMinutes(5);

    private static final int MIN_STEP_KEYS = 10;

    /** @param candidates at least one, the preferred one first */
    record Loss(
            Instant time,
            String description,
            boolean lostMostKeys,
            long remainingKeys,
            Map<LossCandidate, Sample> candidates) {

        Map.Entry<LossCandidate, Sample> preferred() {
            return candidates.entrySet().iterator().next();
        }

        Sample latestCandidate() {
            return Collections.max(candidates.values(), Comparator.comparingLong(Sample::elapsedMillis));
        }

        /**
         * Whether an incident that an earlier backup process recorded at this time is the same loss. The restart of a single shard is
         * matched by the moment before it, because a replay notices the restart only at the next restorable moment.
         */
        boolean isCoveredBy(Instant incidentTime) {
            return lostMostKeys
                    ? !incidentTime.isBefore(time)
                    : incidentTime.isAfter(latestCandidate().time());
        }
    }

    /**
     * @param belowHalfIndex the first sample below half of the peak
     * @param end the lowest sample so far
     * @param isRestart whether the count fell below half because a server restarted without its keys
     */
    private record PendingLoss(int belowHalfIndex, int end, boolean isRestart) {}

    private final Consumer<Loss> listener;
    /**
     * The key count of each moment. {@code excessLoss(rate, from, to)} is the number of keys lost beyond what the rate explains.
     * {@code startOfDecline} and {@code startOfDrop} find where the count began to fall faster than a rate, and {@code beforeMasked...}
     * move such a start back. {@code noiseKeys} and {@code fluctuationRate} measure the normal jitter before a sample.
     */
    private final KeyCountSeries counts = new KeyCountSeries();

    private @Nullable RecordedMoment previous;
    private @Nullable PendingLoss pending;

    /** The sample at which the last loss ended; 0 if there is none in the window. No later loss begins before it. */
    private int baselineIndex;

    private long peakKeys;

    KeyCountDropDetector(Consumer<Loss> listener) {
        this.listener = listener;
    }

    /** Adds a moment from disk after a restart. Losses up to {@code reportedUntil} are skipped: an earlier process has reported them. */
    void replay(RecordedMoment moment, Instant reportedUntil) {
        if (moment.time().isAfter(reportedUntil) || moment.keyCount() < 0) {
            add(moment);
            return;
        }
        counts.add(moment.time(), moment.keyCount());
        pending = null;
        // A flush is reported between two moments, so the moment before it still has the keys. Forgetting a moment from
        // before reportedUntil makes the next one the baseline.
        previous = moment.time().equals(reportedUntil) ? moment : null;
        setBaseline(counts.lastIndex());
    }

    /** Adds the next moment, unless its key count is unknown (negative). */
    void add(RecordedMoment moment) {
        long keys = moment.keyCount();
        if (keys < 0) {
            return;
        }
        reportIfEnded(moment.time());
        RecordedMoment before = previous;
        previous = moment;
        counts.add(moment.time(), keys);
        trim();
        peakKeys = Math.max(peakKeys, keys);
        if (before == null) {
            setBaseline(counts.lastIndex());
            return;
        }
        int index = counts.lastIndex();
        boolean hasNewReplicationId = !moment.replicationIds().containsAll(before.replicationIds());
        Optional<String> emptiedShard = hasNewReplicationId ? describeEmptiedShard(before, moment) : Optional.empty();
        boolean isRestart = emptiedShard.isPresent() || (hasNewReplicationId && 2 * keys < before.keyCount());
        if (isRestart && pending != null && !pending.isRestart) {
            reportIfEnded(Instant.MAX); // the restart is a loss of its own
        }
        PendingLoss loss = pending;
        if (loss != null) { // extend the pending loss if the count is still falling
            double minLost = ONGOING_FRACTION_PER_MILLI
                    * counts.keysAt(loss.belowHalfIndex - 1)
                    * counts.millisBetween(loss.end, index);
            if (counts.keysAt(loss.end) - keys > minLost) {
                pending = new PendingLoss(loss.belowHalfIndex, index, loss.isRestart);
            }
        } else if (2 * keys < peakKeys
                && (peakKeys > RecordedIncident.SMALL_KEY_COUNT || (hasNewReplicationId && keys == 0))) {
            pending = new PendingLoss(index, index, isRestart);
        } else if (emptiedShard.isPresent()) { // one shard has lost its keys, without halving the total
            Map<LossCandidate, Sample> candidates = Map.of(LossCandidate.LAST, counts.get(index - 1));
            listener.accept(new Loss(moment.time(), emptiedShard.get(), /* lostMostKeys= */ false, keys, candidates));
        }
    }

    boolean hasPendingLoss() {
        return pending != null;
    }

    /**
     * Reports the pending loss if almost no keys are left, the count is rising again or has stopped falling, or the loss has been pending
     * for too long. With {@link Instant#MAX}, it reports a pending loss in any case.
     */
    void reportIfEnded(Instant now) {
        PendingLoss loss = pending;
        if (loss == null) {
            return;
        }
        if (counts.keysAt(loss.end) <= RecordedIncident.SMALL_KEY_COUNT
                || counts.keysAt(counts.lastIndex()) > counts.keysAt(loss.end) + peakKeys / 10 // it is being refilled
                || Duration.between(counts.get(loss.end).time(), now).abs().compareTo(MAX_PAUSE) > 0
                || counts.millisBetween(loss.belowHalfIndex, loss.end) > MAX_PENDING.toMillis()) {
            locateStart(loss).ifPresent(listener);
            pending = null;
            setBaseline(loss.end);
        }
    }

    private void setBaseline(int index) {
        baselineIndex = index;
        peakKeys = counts.keysAt(counts.peakIndex(baselineIndex, counts.lastIndex()));
    }

    /** Drops the samples older than {@code WINDOW}, except the previous one, which reveals a loss while the backup was not running. */
    private void trim() {
        int last = counts.lastIndex();
        if (pending == null && counts.millisBetween(0, last) > WINDOW.toMillis() + TRIM_INTERVAL.toMillis()) {
            int first = Math.min(last - 1, counts.firstIndexWithin(WINDOW.toMillis(), last));
            counts.removeBefore(first);
            setBaseline(Math.max(0, baselineIndex - first));
        }
    }

    /**
     * Classifies a loss as a restart, a sudden deletion or a slow decline, and finds its start. Empty if it only continues the last loss.
     */
    private Optional<Loss> locateStart(PendingLoss loss) {
        if (loss.isRestart) {
            int last = loss.belowHalfIndex - 1;
            return Optional.of(suddenLoss(loss, beforeLargeDrop(last), last, last));
        }
        long quarter = counts.keysAt(loss.belowHalfIndex - 1) / 4;
        Drop drop = counts.shortestDrop(quarter, SUDDEN_DROP_WINDOW, baselineIndex, loss.belowHalfIndex, loss.end);
        int minStart = baselineIndex;
        int onset = findOnset(baselineIndex, loss.end);
        // If this loss closely follows the previous one, decide whether it is a separate loss.
        if (baselineIndex > 0 && counts.millisBetween(baselineIndex, onset) <= STAGE_WINDOW.toMillis()) {
            int lastOnset =
                    findOnset(counts.firstIndexWithin(STEEP_DROP_WINDOW.toMillis(), baselineIndex), baselineIndex);
            if (!exceedsDailyCycle(lastOnset, baselineIndex)) {
                // The last loss was the daily decline, and this one may have begun just before it was reported.
                minStart = counts.firstIndexWithin(STAGE_WINDOW.toMillis(), lastOnset);
                onset = findOnset(minStart, loss.end);
            } else if (counts.millisBetween(baselineIndex, onset) <= SUDDEN_DROP_WINDOW.toMillis()
                    && keepsRateOfLastLoss(lastOnset, loss, drop)) {
                return Optional.empty();
            }
        }
        if (baselineIndex > 0 && counts.continuesDecline(baselineIndex, loss.end)) {
            return Optional.empty();
        }
        return drop == null
                ? Optional.of(slowLoss(loss, onset, minStart, /* minLatest= */ 0))
                : traceSuddenDrop(loss, drop, onset, minStart);
    }

    /** Whether the count has kept falling at about the rate of the last loss, also during any sudden drop. */
    private boolean keepsRateOfLastLoss(int lastOnset, PendingLoss loss, @Nullable Drop drop) {
        double rate = counts.lostPerMilli(baselineIndex, loss.end);
        return isSimilarRate(counts.lostPerMilli(lastOnset, baselineIndex), rate)
                && (drop == null || isSimilarRate(drop.keysPerMilli(), rate));
    }

    /** Traces a sudden drop back to its start, and decides whether it is a deletion, or a part of a decline or of the last loss. */
    private Optional<Loss> traceSuddenDrop(PendingLoss loss, Drop drop, int onset, int minStart) {
        long remaining = counts.keysAt(loss.belowHalfIndex - 1);
        double fluctuation = counts.fluctuationRate(drop.from());
        // Earlier falls belong to the drop if they have a third of its rate, or clearly exceed the usual fluctuation.
        double minRate =
                Math.min(drop.keysPerMilli() / 3, Math.max(ADJOINING_FRACTION_PER_MILLI * remaining, 2 * fluctuation));
        int start = counts.startOfDrop(drop.from(), minRate, MAX_PAUSE.toMillis(), minStart);
        // If it reaches back into the previous loss without a pause, it is part of that loss.
        if (minStart > 0
                && start == minStart
                && counts.millisBetween(start, start + 1) <= MAX_PAUSE.toMillis()
                && counts.keysAt(start - 1) > counts.keysAt(start)) {
            return Optional.empty();
        }
        if (drop.keysPerMilli() < 3 * fluctuation) {
            // The drop is hardly faster than the usual ups and downs, so a rise may have hidden its beginning.
            return Optional.of(slowLoss(loss, onset, minStart, /* minLatest= */ drop.from()));
        }
        if (drop.durationMillis() > MAX_PAUSE.toMillis() && wasDeclining(onset, start, loss.end)) {
            return Optional.of(slowLoss(loss, onset, minStart, 0)); // the drop is only the fastest part of a decline
        }
        return Optional.of(deletionLoss(loss, start, drop.keysPerMilli() / 3, minStart));
    }

    /** Whether the count was already falling between the onset and the start of a drop, by more than a few batches of expiries explain. */
    private boolean wasDeclining(int onset, int start, int end) {
        int justBefore = counts.firstIndexWithin(MAX_PAUSE.toMillis(), start);
        // The drop itself may have begun late in the second before its visible start.
        return beforeSecondFall(onset, dailyCycleRate(), end) < start - 1
                && (exceedsDailyCycle(onset, start)
                        || counts.excessLoss(dailyCycleRate(), justBefore, start - 1) > minStepKeys(onset));
    }

    private static boolean isSimilarRate(double one, double other) {
        return one < 8 * other && other < 8 * one;
    }

    private double dailyCycleRate() {
        return DAILY_CYCLE_FRACTION_PER_MILLI * peakKeys;
    }

    /** Where the count began to fall faster than the daily cycle explains. */
    private int findOnset(int minStart, int end) {
        return counts.startOfDecline(dailyCycleRate(), minStart, end);
    }

    private boolean exceedsDailyCycle(int onset, int end) {
        return counts.excessLoss(dailyCycleRate(), onset, end) > 0.1 * counts.keysAt(onset);
    }

    /** The size, in keys, above which a fall at this sample is distinguishable from noise. */
    private long minStepKeys(int before) {
        return Math.max(MIN_STEP_KEYS, counts.noiseKeys(before));
    }

    /** Builds the report of a sudden deletion that becomes visible at {@code start}. */
    private Loss deletionLoss(PendingLoss loss, int start, double minRate, int minStart) {
        int last = counts.beforeMaskedDeletions(start, minStart);
        int earliest = Math.min(beforeFirstStage(start, minStart), beforeMaskedStart(start, minRate, minStart));
        if (2 * counts.keysAt(loss.end) >= counts.keysAt(last)) {
            // This drop alone would be no loss, so the decline before it matters too.
            earliest = Math.min(earliest, beforePeak(loss));
        }
        int latest = beforeSecondFall(start, dailyCycleRate(), loss.end);
        // If the first fall stands alone and leaves most keys, it may have been expiry, and the loss may begin later.
        boolean isAmbiguous =
                latest > start + 1 && latest < loss.end && 2 * counts.keysAt(latest) > counts.keysAt(start);
        return suddenLoss(loss, earliest, last, isAmbiguous ? latest : last);
    }

    /** Builds the report of a gradual decline. {@code minLatest} is a lower bound for the LATEST candidate; 0 for none. */
    private Loss slowLoss(PendingLoss loss, int onset, int minStart, int minLatest) {
        int earliest = beforePeak(loss);
        int latest = loss.belowHalfIndex - 1;
        if (exceedsDailyCycle(onset, loss.end)) {
            double minRate = Math.max(dailyCycleRate(), counts.lostPerMilli(onset, loss.end) / 3);
            int start = counts.startOfDecline(minRate, onset, loss.end);
            latest = Math.max(minLatest, beforeSecondFall(start, minRate, loss.end));
            // A deletion driven by SCAN may find few matching keys at first, so also look for a slower beginning.
            double rate = counts.lostPerMilli(start, loss.end);
            int first = counts.startOfDecline(Math.min(dailyCycleRate(), rate / 8), minStart, start);
            earliest = Math.min(beforeFirstStage(start, minStart), beforeMaskedStart(first, rate / 4, minStart));
            earliest = counts.beforeMaskedDeletions(earliest, minStart);
        }
        return earliest < latest
                ? createLoss(loss, Map.of(LossCandidate.EARLIEST, earliest, LossCandidate.LATEST, latest))
                : suddenLoss(loss, latest, latest, latest);
    }

    /**
     * The sample before the second fall after {@code start} that exceeds the noise. A single fall may be keys that expire together, so only
     * a second fall shows that the loss has begun.
     */
    private int beforeSecondFall(int start, double minRate, int end) {
        long minKeys = minStepKeys(start);
        int afterFirst = counts.lastBeforeFall(minKeys, minRate, start, end) + 1;
        int last = counts.lastBeforeFall(minKeys, minRate, afterFirst, end);
        // Also skip further small steps that are much steeper than the loss: they may be bulk expiries too.
        while (last < end
                && counts.keysAt(last + 1) > 0.9 * counts.keysAt(start)
                && counts.excessLoss(10 * counts.lostPerMilli(start, end), last, last + 1) > minKeys) {
            last = counts.lastBeforeFall(minKeys, minRate, last + 1, end);
        }
        return last;
    }

    /** Moves a start back by the time for which noise and new keys could have masked deletions at this rate. */
    private int beforeMaskedStart(int start, double keysPerMilli, int minStart) {
        long millisToLoseTenth = (long) (0.1 * counts.keysAt(start) / keysPerMilli);
        int from = Math.max(minStart, counts.firstIndexWithin(millisToLoseTenth, start));
        long hiddenKeys = Math.max(counts.noiseKeys(start), counts.largestRise(from, start));
        return counts.beforeMaskedDecline(start, (long) (hiddenKeys / keysPerMilli), minStart);
    }

    /** The sample before any recent falls that exceed the noise, and so may be earlier stages of the deletion; otherwise {@code start}. */
    private int beforeFirstStage(int start, int minStart) {
        int from = Math.max(minStart, counts.firstIndexWithin(STAGE_WINDOW.toMillis(), start));
        int onset = findOnset(minStart, start);
        long minKeys = minStepKeys(onset);
        int first = counts.beforeFirstStep(minKeys, dailyCycleRate(), from, start);
        if (counts.excessLoss(dailyCycleRate(), onset, start) > minKeys) {
            first = Math.min(first, onset);
        }
        return first == start ? start : counts.beforeMaskedDeletions(first, minStart);
    }

    /** The sample before a recent drop by a fifth, as when one shard fails after another; {@code start} if there is no such drop. */
    private int beforeLargeDrop(int start) {
        // A drop by a quarter of the keys that are left is a drop by a fifth of those before it.
        Drop drop = start <= baselineIndex
                ? null
                : counts.shortestDrop(counts.keysAt(start) / 4 + 1, STEEP_DROP_WINDOW, baselineIndex, start, start);
        if (drop == null) {
            return start;
        }
        int first = counts.startOfDrop(
                drop.from(), drop.keysPerMilli() / 3, drop.durationMillis() + MAX_PAUSE.toMillis(), baselineIndex);
        return counts.beforeMaskedDeletions(first, baselineIndex);
    }

    /** The sample before the peak, by up to half the time of the decline, since deletions may have begun while the count still rose. */
    private int beforePeak(PendingLoss loss) {
        int peak = counts.peakIndex(baselineIndex, loss.belowHalfIndex);
        return counts.beforeMaskedDecline(peak, counts.millisBetween(peak, loss.belowHalfIndex) / 2, baselineIndex);
    }

    /** Builds a report with the candidate LAST, and with EARLIEST and LATEST where they lie before or after it. */
    private Loss suddenLoss(PendingLoss loss, int earliest, int last, int latest) {
        Map<LossCandidate, Integer> indexes = new EnumMap<>(Map.of(LossCandidate.LAST, last));
        if (earliest < last) {
            indexes.put(LossCandidate.EARLIEST, earliest);
        }
        if (latest > last) {
            indexes.put(LossCandidate.LATEST, latest);
        }
        return createLoss(loss, indexes);
    }

    private Loss createLoss(PendingLoss loss, Map<LossCandidate, Integer> indexes) {
        int peak = counts.peakIndex(Collections.min(indexes.values()), Collections.max(indexes.values()));
        String description = (loss.isRestart ? "The source has come back with " : "The source has only ")
                + describeRemaining(counts.keysAt(loss.end), counts.keysAt(peak));
        Map<LossCandidate, Sample> candidates = new EnumMap<>(LossCandidate.class);
        indexes.forEach((candidate, index) -> candidates.put(candidate, counts.get(index)));
        return new Loss(counts.get(loss.end).time(), description, true, counts.keysAt(loss.end), candidates);
    }

    /** Describes a shard that has a new replication ID and less than half of its keys; empty if there is none. */
    private static Optional<String> describeEmptiedShard(RecordedMoment before, RecordedMoment now) {
        for (ShardState earlier : before.shards()) {
            for (ShardState later : now.shards()) {
                if (later.slots().equals(earlier.slots())
                        && !later.replicationId().equals(earlier.replicationId())
                        && 2 * later.keyCount() < earlier.keyCount()
                        && (later.keyCount() == 0 || earlier.keyCount() > RecordedIncident.SMALL_KEY_COUNT)) {
                    String slots = SlotRange.abbreviate(later.slots().toString());
                    return Optional.of("The shard with the slots " + slots + " has come back with "
                            + describeRemaining(later.keyCount(), earlier.keyCount()));
                }
            }
        }
        return Optional.empty();
    }

    private static String describeRemaining(long keys, long keysBefore) {
        return RecordedIncident.formatCount(keys) + " of " + RecordedIncident.formatCount(keysBefore) + " keys";
    }
}
