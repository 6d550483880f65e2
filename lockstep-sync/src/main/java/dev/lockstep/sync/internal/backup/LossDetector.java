package dev.lockstep.sync.internal.backup;

import dev.lockstep.sync.LossCandidate;
import dev.lockstep.sync.internal.archive.RecordedIncident;
import dev.lockstep.sync.internal.archive.RecordedMoment;
import dev.lockstep.sync.internal.backup.KeyCounts.Drop;
import dev.lockstep.sync.internal.backup.KeyCounts.Sample;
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
 * Detects losses of keys from the key counts of moments, and finds the moments before them. Not thread-safe. Time is an argument.
 *
 * <p>A loss is <i>pending</i> once the count is below half of its peak within a day. It is reported when the count stops falling, so that
 * one deletion is one loss. The peak says little about when the loss began, since counts rise and fall by themselves. So a sudden drop is
 * followed back to its start. Where the counts leave the start open, the loss gets an earliest and a latest candidate.
 */
final class LossDetector {
    /** It is no incident if a source takes longer than this to lose half of its keys. */
    static final Duration WINDOW = Duration.ofDays(1);

    private static final Duration TRIM_INTERVAL = Duration.ofMinutes(10);

    /** A script may pause for five seconds between its batches of deletions. */
    private static final Duration MAX_PAUSE = Duration.ofMillis(6_500);

    private static final Duration MAX_PENDING = Duration.ofMinutes(1);

    /** A drop is sudden if it takes a quarter of the remaining keys within this time. */
    private static final Duration SUDDEN_DROP = Duration.ofSeconds(30);

    /** A drop by a quarter within this time is taken for a part of the loss, and not for the daily cycle. */
    private static final Duration STEEP_DROP = Duration.ofMinutes(30);

    /** A pending loss goes on while it takes this share of the keys in each millisecond: 0.1% a second. */
    private static final double ONGOING_RATE = 0.001 / 1_000;

    /** A drop of 2% a second belongs to the loss right after it, however much steeper that is. */
    private static final double ADJOINING_RATE = 0.02 / 1_000;

    /** The daily cycle is assumed to take at most this share of the peak in each millisecond: 20% an hour. */
    private static final double CYCLE_RATE = 0.2 / 3_600_000;

    /** A step down within this time before a deletion may be its first stage. */
    private static final Duration STAGE_WINDOW = Duration.ofMinutes(5);

    private static final int MIN_STEP_KEYS = 10;

    /** @param candidates at least one, the preferred one first */
    record Loss(
            Instant time, String what, boolean lostMost, long remainingKeys, Map<LossCandidate, Sample> candidates) {

        Sample latest() {
            return Collections.max(candidates.values(), Comparator.comparingLong(Sample::elapsedMillis));
        }

        /** Whether an incident of an earlier process covers it. A replay sees a shard's restart later: at its first sound moment. */
        boolean isCoveredBy(Instant incident) {
            return lostMost ? !incident.isBefore(time) : incident.isAfter(latest().time());
        }
    }

    /**
     * @param crossing the first sample below half of the peak
     * @param end the lowest sample so far
     * @param isRestart whether a server came back without its keys at the crossing
     */
    private record Pending(int crossing, int end, boolean isRestart) {}

    private final Consumer<Loss> listener;
    private final KeyCounts counts = new KeyCounts();
    private @Nullable RecordedMoment previous;
    private @Nullable Pending pending;

    /** The sample at which the last loss ended; 0 if there is none in the window. No later loss begins before it. */
    private int baseline;

    private long peakKeys;

    LossDetector(Consumer<Loss> listener) {
        this.listener = listener;
    }

    /** Adds a stored moment. An earlier process has reported all losses up to a time. */
    void replay(RecordedMoment moment, Instant reportedUntil) {
        if (moment.time().isAfter(reportedUntil) || moment.keys() < 0) {
            add(moment);
            return;
        }
        counts.add(moment.time(), moment.keys());
        pending = null;
        // A flush is reported between two moments, so the moment before it still has the keys.
        previous = moment.time().equals(reportedUntil) ? moment : null;
        setBaseline(counts.last());
    }

    void add(RecordedMoment moment) {
        long keys = moment.keys();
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
            setBaseline(counts.last());
            return;
        }
        int index = counts.last();
        boolean hasNewHistory = !moment.histories().containsAll(before.histories());
        Optional<String> emptiedShard = hasNewHistory ? emptiedShard(before, moment) : Optional.empty();
        boolean isRestart = emptiedShard.isPresent() || (hasNewHistory && 2 * keys < before.keys());
        if (isRestart && pending != null && !pending.isRestart) {
            reportIfEnded(Instant.MAX); // the restart is a loss of its own
        }
        Pending loss = pending;
        if (loss != null) {
            double minLost = ONGOING_RATE * counts.keys(loss.crossing - 1) * counts.millisBetween(loss.end, index);
            if (counts.keys(loss.end) - keys > minLost) {
                pending = new Pending(loss.crossing, index, loss.isRestart);
            }
        } else if (2 * keys < peakKeys && (peakKeys > RecordedIncident.FEW_KEYS || (hasNewHistory && keys == 0))) {
            pending = new Pending(index, index, isRestart);
        } else {
            emptiedShard.ifPresent(what -> listener.accept(
                    new Loss(moment.time(), what, false, keys, Map.of(LossCandidate.LAST, counts.get(index - 1)))));
        }
    }

    boolean hasPendingLoss() {
        return pending != null;
    }

    /** @param now {@link Instant#MAX} to report a pending loss in any case */
    void reportIfEnded(Instant now) {
        Pending loss = pending;
        if (loss == null) {
            return;
        }
        if (counts.keys(loss.end) <= RecordedIncident.FEW_KEYS
                || counts.keys(counts.last()) > counts.keys(loss.end) + peakKeys / 10 // it is being refilled
                || Duration.between(counts.get(loss.end).time(), now).abs().compareTo(MAX_PAUSE) > 0
                || counts.millisBetween(loss.crossing, loss.end) > MAX_PENDING.toMillis()) {
            locate(loss).ifPresent(listener);
            pending = null;
            setBaseline(loss.end);
        }
    }

    private void setBaseline(int index) {
        baseline = index;
        peakKeys = counts.keys(counts.peak(baseline, counts.last()));
    }

    /** Keeps the previous sample however old it is, so that a loss between two runs of the backup is noticed. */
    private void trim() {
        int last = counts.last();
        if (pending == null && counts.millisBetween(0, last) > WINDOW.toMillis() + TRIM_INTERVAL.toMillis()) {
            int first = Math.min(last - 1, counts.firstWithin(WINDOW.toMillis(), last));
            counts.removeBefore(first);
            setBaseline(Math.max(0, baseline - first));
        }
    }

    /** Empty if it only continues the last loss. */
    private Optional<Loss> locate(Pending loss) {
        if (loss.isRestart) {
            int last = loss.crossing - 1;
            return Optional.of(suddenLoss(loss, beforeLargeDrop(last), last, last));
        }
        long remaining = counts.keys(loss.crossing - 1);
        Drop drop = counts.shortestDrop(remaining / 4, SUDDEN_DROP, baseline, loss.crossing, loss.end);
        int minStart = baseline;
        int onset = onset(baseline, loss.end);
        if (baseline > 0 && counts.millisBetween(baseline, onset) <= STAGE_WINDOW.toMillis()) {
            int lastOnset = onset(counts.firstWithin(STEEP_DROP.toMillis(), baseline), baseline);
            if (!standsOut(lastOnset, baseline)) {
                // The last loss was the daily decline, and this one may have begun just before it was reported.
                minStart = counts.firstWithin(STAGE_WINDOW.toMillis(), lastOnset);
                onset = onset(minStart, loss.end);
            } else if (counts.millisBetween(baseline, onset) <= SUDDEN_DROP.toMillis()
                    && isSimilarRate(counts.lostPerMilli(lastOnset, baseline), counts.lostPerMilli(baseline, loss.end))
                    && (drop == null || isSimilarRate(drop.keysPerMilli(), counts.lostPerMilli(baseline, loss.end)))) {
                return Optional.empty();
            }
        }
        if (baseline > 0 && counts.continuesDecline(baseline, loss.end)) {
            return Optional.empty();
        }
        if (drop == null) {
            return Optional.of(slowLoss(loss, onset, minStart, 0));
        }
        double fluctuation = counts.fluctuationRate(drop.from());
        double minRate = Math.min(drop.keysPerMilli() / 3, Math.max(ADJOINING_RATE * remaining, 2 * fluctuation));
        int start = counts.startOfDrop(drop.from(), minRate, MAX_PAUSE.toMillis(), minStart);
        if (minStart > 0
                && start == minStart
                && counts.millisBetween(start, start + 1) <= MAX_PAUSE.toMillis()
                && counts.keys(start - 1) > counts.keys(start)) {
            return Optional.empty();
        }
        if (drop.keysPerMilli() < 3 * fluctuation) {
            return Optional.of(slowLoss(loss, onset, minStart, drop.from())); // a rise may have hidden its beginning
        }
        if (drop.millis() > MAX_PAUSE.toMillis() && wasDeclining(onset, start, loss.end)) {
            return Optional.of(slowLoss(loss, onset, minStart, 0)); // the drop is only the fastest part of a decline
        }
        return Optional.of(deletion(loss, start, drop.keysPerMilli() / 3, minStart));
    }

    /** Whether more than a few bulk expiries lie between the onset and the start of a drop. */
    private boolean wasDeclining(int onset, int start, int end) {
        int justBefore = counts.firstWithin(MAX_PAUSE.toMillis(), start);
        // The drop itself may have begun late in the second before its visible start.
        return beforeSecondFall(onset, cycleRate(), end) < start - 1
                && (standsOut(onset, start)
                        || counts.lostBeyond(cycleRate(), justBefore, start - 1) > minStepKeys(onset));
    }

    private static boolean isSimilarRate(double one, double other) {
        return one < 8 * other && other < 8 * one;
    }

    private double cycleRate() {
        return CYCLE_RATE * peakKeys;
    }

    /** Where the count began to fall faster than the daily cycle explains. */
    private int onset(int minStart, int end) {
        return counts.startOfDecline(cycleRate(), minStart, end);
    }

    private boolean standsOut(int onset, int end) {
        return counts.lostBeyond(cycleRate(), onset, end) > 0.1 * counts.keys(onset);
    }

    private long minStepKeys(int before) {
        return Math.max(MIN_STEP_KEYS, counts.noise(before));
    }

    private Loss deletion(Pending loss, int start, double minRate, int minStart) {
        int last = counts.beforeHiddenDeletions(start, minStart);
        int earliest = Math.min(beforeFirstStage(start, minStart), beforeHiddenStart(start, minRate, minStart));
        if (2 * counts.keys(loss.end) >= counts.keys(last)) {
            // This drop alone would be no loss, so the decline before it matters too.
            earliest = Math.min(earliest, beforePeak(loss));
        }
        int latest = beforeSecondFall(start, cycleRate(), loss.end);
        boolean isAmbiguous = latest > start + 1 && latest < loss.end && 2 * counts.keys(latest) > counts.keys(start);
        return suddenLoss(loss, earliest, last, isAmbiguous ? latest : last);
    }

    private Loss slowLoss(Pending loss, int onset, int minStart, int minLatest) {
        int earliest = beforePeak(loss);
        int latest = loss.crossing - 1;
        if (standsOut(onset, loss.end)) {
            double minRate = Math.max(cycleRate(), counts.lostPerMilli(onset, loss.end) / 3);
            int start = counts.startOfDecline(minRate, onset, loss.end);
            latest = Math.max(minLatest, beforeSecondFall(start, minRate, loss.end));
            // A scan may find few of its keys at first.
            double rate = counts.lostPerMilli(start, loss.end);
            int first = counts.startOfDecline(Math.min(cycleRate(), rate / 8), minStart, start);
            earliest = Math.min(beforeFirstStage(start, minStart), beforeHiddenStart(first, rate / 4, minStart));
            earliest = counts.beforeHiddenDeletions(earliest, minStart);
        }
        return earliest < latest
                ? describe(loss, Map.of(LossCandidate.EARLIEST, earliest, LossCandidate.LATEST, latest))
                : suddenLoss(loss, latest, latest, latest);
    }

    /** A single fall may be keys that expire in bulk, so only the second one shows that the loss has begun. */
    private int beforeSecondFall(int start, double minRate, int end) {
        long minKeys = minStepKeys(start);
        int afterFirst = counts.lastBeforeFall(minKeys, minRate, start, end) + 1;
        int last = counts.lastBeforeFall(minKeys, minRate, afterFirst, end);
        // So may further small steps that are much steeper than the loss.
        while (last < end
                && counts.keys(last + 1) > 0.9 * counts.keys(start)
                && counts.lostBeyond(10 * counts.lostPerMilli(start, end), last, last + 1) > minKeys) {
            last = counts.lastBeforeFall(minKeys, minRate, last + 1, end);
        }
        return last;
    }

    /** Goes back by the time for which noise and new keys can hide deletions at a rate. */
    private int beforeHiddenStart(int start, double keysPerMilli, int minStart) {
        int from = Math.max(minStart, counts.firstWithin((long) (0.1 * counts.keys(start) / keysPerMilli), start));
        long hiddenKeys = Math.max(counts.noise(start), counts.rise(from, start));
        return counts.beforeHiddenDecline(start, (long) (hiddenKeys / keysPerMilli), minStart);
    }

    /** Before the recent steps and declines that exceed the noise; {@code start} if there are none. */
    private int beforeFirstStage(int start, int minStart) {
        int from = Math.max(minStart, counts.firstWithin(STAGE_WINDOW.toMillis(), start));
        int onset = onset(minStart, start);
        long minKeys = minStepKeys(onset);
        int first = counts.beforeFirstStep(minKeys, cycleRate(), from, start);
        if (counts.lostBeyond(cycleRate(), onset, start) > minKeys) {
            first = Math.min(first, onset);
        }
        return first == start ? start : counts.beforeHiddenDeletions(first, minStart);
    }

    /** Before a recent drop by a fifth, as when one shard fails after another; {@code start} if there is none. */
    private int beforeLargeDrop(int start) {
        Drop drop = start <= baseline
                ? null
                : counts.shortestDrop(counts.keys(start) / 4 + 1, STEEP_DROP, baseline, start, start);
        if (drop == null) {
            return start;
        }
        int first = counts.startOfDrop(
                drop.from(), drop.keysPerMilli() / 3, drop.millis() + MAX_PAUSE.toMillis(), baseline);
        return counts.beforeHiddenDeletions(first, baseline);
    }

    private int beforePeak(Pending loss) {
        int peak = counts.peak(baseline, loss.crossing);
        return counts.beforeHiddenDecline(peak, counts.millisBetween(peak, loss.crossing) / 2, baseline);
    }

    private Loss suddenLoss(Pending loss, int earliest, int last, int latest) {
        Map<LossCandidate, Integer> indexes = new EnumMap<>(Map.of(LossCandidate.LAST, last));
        if (earliest < last) {
            indexes.put(LossCandidate.EARLIEST, earliest);
        }
        if (latest > last) {
            indexes.put(LossCandidate.LATEST, latest);
        }
        return describe(loss, indexes);
    }

    private Loss describe(Pending loss, Map<LossCandidate, Integer> indexes) {
        int peak = counts.peak(Collections.min(indexes.values()), Collections.max(indexes.values()));
        String what = (loss.isRestart ? "The source has come back with " : "The source has only ")
                + RecordedIncident.count(counts.keys(loss.end)) + " of "
                + RecordedIncident.count(counts.keys(peak)) + " keys";
        Map<LossCandidate, Sample> candidates = new EnumMap<>(LossCandidate.class);
        indexes.forEach((candidate, index) -> candidates.put(candidate, counts.get(index)));
        return new Loss(counts.get(loss.end).time(), what, true, counts.keys(loss.end), candidates);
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
}
