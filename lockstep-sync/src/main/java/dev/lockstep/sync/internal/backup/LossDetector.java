package dev.lockstep.sync.internal.backup;

import dev.lockstep.sync.internal.archive.RecordedIncident;
import dev.lockstep.sync.internal.archive.RecordedMoment;
import dev.lockstep.sync.internal.backup.KeyCounts.Drop;
import dev.lockstep.sync.internal.backup.KeyCounts.Sample;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Detects losses of keys from the key counts of moments, and finds the moments before them. Not thread-safe. Time is an argument.
 *
 * <p>A loss is <i>pending</i> once the count is below half of its peak within a day. It is reported when the count stops falling, so that
 * one deletion is one loss. The peak says little about when the loss began, since counts rise and fall by themselves. So a sudden drop is
 * followed back to its start. A slow one cannot be told from expiry, and gets an earliest and a latest candidate.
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

    /**
     * @param latest the last moment before a sudden loss, or the latest candidate for a slow one
     * @param earliest null unless the loss may have begun before {@code latest}
     */
    record Loss(
            Instant time,
            String what,
            boolean lostMost,
            boolean isSudden,
            Sample latest,
            @Nullable Sample earliest) {

        /** Whether an incident of an earlier process covers it. A replay sees a shard's restart later: at its first sound moment. */
        boolean isCoveredBy(Instant incident) {
            return lostMost ? !incident.isBefore(time) : incident.isAfter(latest.time());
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
        Pending loss = pending;
        if (loss != null) {
            double minLost = ONGOING_RATE * counts.keys(loss.crossing - 1) * counts.millisBetween(loss.end, index);
            if (counts.keys(loss.end) - keys > minLost) {
                pending = new Pending(loss.crossing, index, loss.isRestart);
            }
        } else if (2 * keys < peakKeys && (peakKeys > RecordedIncident.FEW_KEYS || (hasNewHistory && keys == 0))) {
            pending = new Pending(index, index, isRestart);
            return;
        }
        if (loss == null || (!loss.isRestart && moment.shards().size() > 1)) {
            emptiedShard.ifPresent(
                    what -> listener.accept(new Loss(moment.time(), what, false, true, counts.get(index - 1), null)));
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
            return Optional.of(afterSuddenDrop(loss, loss.crossing - 1));
        }
        if (baseline > 0 && counts.continuesDecline(baseline, loss.end)) {
            return Optional.empty();
        }
        long remaining = counts.keys(loss.crossing - 1);
        Drop drop = counts.shortestDrop(remaining / 4, SUDDEN_DROP, baseline, loss.crossing, loss.end);
        if (drop == null) {
            return Optional.of(describe(loss, false, latestCandidate(loss), earliestCandidate(loss)));
        }
        double minRate = Math.min(drop.keysPerMilli() / 3, ADJOINING_RATE * remaining);
        int start = counts.startOfDrop(drop.from(), minRate, MAX_PAUSE.toMillis(), baseline);
        if (baseline > 0
                && start == baseline
                && counts.millisBetween(start, start + 1) <= MAX_PAUSE.toMillis()
                && counts.keys(start - 1) > counts.keys(start)) {
            return Optional.empty();
        }
        return Optional.of(afterSuddenDrop(loss, counts.beforeHiddenDeletions(start, baseline)));
    }

    private Loss afterSuddenDrop(Pending loss, int start) {
        Drop earlier = start == baseline
                ? null
                : counts.shortestDrop(counts.keys(start) / 4 + 1, STEEP_DROP, baseline, start, start);
        if (!loss.isRestart && 2 * counts.keys(loss.end) >= counts.keys(start)) {
            // This drop alone would be no loss, so the decline before it matters too.
            return describe(loss, earlier == null, start, earliestCandidate(loss));
        }
        if (earlier == null) {
            return describe(loss, true, start, start);
        }
        // A deletion in stages, or one shard after another.
        int first = counts.startOfDrop(
                earlier.from(), earlier.keysPerMilli() / 3, earlier.millis() + MAX_PAUSE.toMillis(), baseline);
        return describe(loss, true, start, counts.beforeHiddenDeletions(first, baseline));
    }

    private int earliestCandidate(Pending loss) {
        int peak = counts.peak(baseline, loss.crossing);
        return counts.beforeHiddenDecline(peak, counts.millisBetween(peak, loss.crossing) / 2, baseline);
    }

    /** The last sample with half of the keys. A steep decline has surely begun earlier, when it had taken a tenth of them. */
    private int latestCandidate(Pending loss) {
        int lastWithHalf = loss.crossing - 1;
        Drop drop =
                counts.shortestDrop(counts.keys(lastWithHalf) / 3, STEEP_DROP, baseline, loss.crossing, loss.crossing);
        if (drop == null) {
            return lastWithHalf;
        }
        int start = counts.startOfDrop(drop.from(), drop.keysPerMilli() * 2 / 3, drop.millis(), baseline);
        return counts.lastWithAtLeast(counts.keys(start) * 9 / 10, start, lastWithHalf);
    }

    private Loss describe(Pending loss, boolean isSudden, int latest, int earliest) {
        boolean isRange = earliest < latest;
        String what = (loss.isRestart ? "The source has come back with " : "The source has only ")
                + RecordedIncident.count(counts.keys(loss.end)) + " of "
                + RecordedIncident.count(counts.keys(counts.peak(Math.min(earliest, latest), latest))) + " keys";
        return new Loss(
                counts.get(loss.end).time(),
                what,
                true,
                isSudden || !isRange,
                counts.get(latest),
                isRange ? counts.get(earliest) : null);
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
