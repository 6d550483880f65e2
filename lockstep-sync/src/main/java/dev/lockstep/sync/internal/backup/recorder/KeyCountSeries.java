package dev.lockstep.sync.internal.backup.recorder;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * A time series of a source's key count, sampled about once a second, with the searches that find where a drop began. Not thread-safe.
 *
 * <p>Every {@code int} parameter and result is a sample index. A <em>step</em> is a fall within about ten seconds. Deletions are
 * <em>masked</em> if new keys offset them in the count. The bare factors and percentages are tolerances of heuristics.
 */
final class KeyCountSeries {
    /** Consecutive samples that are further apart have a gap between them. */
    private static final long MAX_INTERVAL_MILLIS = 2_000;

    private static final int NOISE_SAMPLES = 120;
    private static final int FLUCTUATION_SAMPLES = 5;
    private static final int MIN_NOISE_SAMPLES = 10;
    private static final long MAX_STEP_MILLIS = 10_000;

    /** @param elapsedMillis since the first sample. It grows even if the clock is set back */
    record Sample(long epochMillis, long elapsedMillis, long keys) {
        Instant time() {
            return Instant.ofEpochMilli(epochMillis);
        }
    }

    /** A drop that begins at the sample {@code from}. */
    record Drop(int from, long durationMillis, long lostKeys) {
        double keysPerMilli() {
            return (double) lostKeys / durationMillis;
        }
    }

    private final List<Sample> samples = new ArrayList<>();

    void add(Instant time, long keys) {
        long epochMillis = time.toEpochMilli();
        long elapsedMillis = samples.isEmpty()
                ? 0
                : get(lastIndex()).elapsedMillis + Math.max(1, epochMillis - get(lastIndex()).epochMillis);
        samples.add(new Sample(epochMillis, elapsedMillis, keys));
    }

    void removeBefore(int index) {
        samples.subList(0, index).clear();
    }

    int lastIndex() {
        return samples.size() - 1;
    }

    Sample get(int index) {
        return samples.get(index);
    }

    long keysAt(int index) {
        return get(index).keys;
    }

    long millisBetween(int from, int to) {
        return get(to).elapsedMillis - get(from).elapsedMillis;
    }

    /** The first sample that is at most {@code windowMillis} older than the sample {@code before}. */
    int firstIndexWithin(long windowMillis, int before) {
        int first = before;
        while (first > 0 && millisBetween(first - 1, before) <= windowMillis) {
            first--;
        }
        return first;
    }

    /** The last sample with the highest count, both bounds included. */
    int peakIndex(int from, int to) {
        return startOfDecline(/* keysPerMilli= */ 0, from, to);
    }

    /**
     * Where the count began to fall faster than the given rate: the index that maximizes the {@link #excessLoss} up to {@code to}. Pauses
     * and rate changes within the decline do not matter.
     */
    int startOfDecline(double keysPerMilli, int from, int to) {
        int start = from;
        for (int i = from; i <= to; i++) {
            start = excessLoss(keysPerMilli, start, i) <= 0 ? i : start;
        }
        return start;
    }

    /** How many more keys were lost between two samples than a rate explains. */
    double excessLoss(double keysPerMilli, int from, int to) {
        return keysAt(from) - keysAt(to) - keysPerMilli * millisBetween(from, to);
    }

    double lostPerMilli(int from, int to) {
        return (double) (keysAt(from) - keysAt(to)) / Math.max(1, millisBetween(from, to));
    }

    /** A bound on the jitter of the count before a sample, in keys. The median of second differences ignores trends and single steps. */
    long noiseKeys(int before) {
        long[] differences = IntStream.range(Math.max(1, before - NOISE_SAMPLES), before)
                .mapToLong(i -> Math.abs(keysAt(i - 1) - 2 * keysAt(i) + keysAt(i + 1)))
                .sorted()
                .toArray();
        return differences.length < MIN_NOISE_SAMPLES ? 0 : 4 * differences[differences.length / 2];
    }

    /**
     * The rate of the normal ups and downs before a sample: the smaller of the 90th-percentile rise and fall, each over several seconds.
     */
    double fluctuationRate(int before) {
        double[] rates = IntStream.rangeClosed(Math.max(FLUCTUATION_SAMPLES, before - NOISE_SAMPLES), before)
                .mapToDouble(i -> lostPerMilli(i - FLUCTUATION_SAMPLES, i))
                .sorted()
                .toArray();
        int tail = rates.length / 10;
        return rates.length < MIN_NOISE_SAMPLES
                ? 0
                : Math.max(0, Math.min(-rates[tail], rates[rates.length - 1 - tail]));
    }

    /** The largest rise that ends at {@code to}. */
    long largestRise(int from, int to) {
        return keysAt(to)
                - IntStream.rangeClosed(from, to).mapToLong(this::keysAt).min().orElseThrow();
    }

    /** The sample before the first step whose {@link #excessLoss} exceeds {@code minKeys}; {@code to} if there is none. */
    int beforeFirstStep(long minKeys, double keysPerMilli, int from, int to) {
        for (int end = from + 1; end <= to; end++) {
            int start = startOfDecline(keysPerMilli, Math.max(from, firstIndexWithin(MAX_STEP_MILLIS, end - 1)), end);
            if (excessLoss(keysPerMilli, start, end) > minKeys) {
                return start;
            }
        }
        return to;
    }

    /** The last sample whose {@link #excessLoss} since {@code from} is at most {@code maxKeys}. */
    int lastBeforeFall(long maxKeys, double keysPerMilli, int from, int to) {
        int last = to;
        while (last > from && excessLoss(keysPerMilli, from, last) > maxKeys) {
            last--;
        }
        return last;
    }

    /** The last sample up to {@code to} with at least this many keys; {@code from} if no later sample qualifies. */
    private int lastWithAtLeast(long keys, int from, int to) {
        int last = to;
        while (last > from && keysAt(last) < keys) {
            last--;
        }
        return last;
    }

    /**
     * The shortest drop by {@code minKeys} that ends between {@code minEnd} and {@code maxEnd}; null if there is none within
     * {@code maxDuration}. A drop between consecutive samples counts however long it took, because there is no restore point within it.
     */
    @Nullable
    Drop shortestDrop(long minKeys, Duration maxDuration, int minStart, int minEnd, int maxEnd) {
        Drop shortest = null;
        for (int to = minEnd; to <= maxEnd; to++) {
            int first = Math.max(minStart, Math.min(to - 1, firstIndexWithin(maxDuration.toMillis(), to)));
            int from = lastWithAtLeast(keysAt(to) + minKeys, first, to - 1);
            Drop drop = new Drop(from, millisBetween(from, to), keysAt(from) - keysAt(to));
            if (drop.lostKeys >= minKeys && (shortest == null || drop.durationMillis < shortest.durationMillis)) {
                shortest = drop;
            }
        }
        return shortest;
    }

    /**
     * Finds the start of a drop, searching backwards from the sample {@code within}. The start moves to an earlier sample whenever the
     * count fell faster than {@code minKeysPerMilli} between the two. The search ends after {@code maxPauseMillis} without such a sample.
     */
    int startOfDrop(int within, double minKeysPerMilli, long maxPauseMillis, int minStart) {
        int start = within;
        for (int i = within - 1; i >= minStart && millisBetween(i, start) <= maxPauseMillis; i--) {
            if (keysAt(i) - keysAt(start) > minKeysPerMilli * millisBetween(i, start)) {
                start = i;
            }
        }
        return start;
    }

    /** Moves the start of a drop back by one sample if the count was changing, since new keys may mask the first deletions. */
    int beforeMaskedDeletions(int start, int minStart) {
        if (start == minStart || millisBetween(start - 1, start + 1) > 2 * MAX_INTERVAL_MILLIS) {
            return start; // there is no earlier sample, or a gap
        }
        boolean wasConstant = samples.subList(Math.max(minStart, start - 3), start).stream()
                .allMatch(sample -> sample.keys == keysAt(start));
        return wasConstant || !hasMostKeysOf(start - 1, start) ? start : start - 1;
    }

    /**
     * Moves the start of a decline from its peak back to before the earliest change of the count in the preceding {@code marginMillis}. New
     * keys can outnumber the first deletions, so the deletions may have begun while the count was still rising.
     */
    int beforeMaskedDecline(int peak, long marginMillis, int minStart) {
        int start = peak;
        for (int i = peak - 1; i >= minStart && millisBetween(i, peak) <= marginMillis && hasMostKeysOf(i, peak); i--) {
            start = keysAt(i) == keysAt(i + 1) ? start : i;
        }
        return start;
    }

    /** Whether the earlier sample has at least 90% of the later one's keys. This keeps a start from being moved to before a bulk load. */
    private boolean hasMostKeysOf(int earlier, int later) {
        return keysAt(earlier) >= 0.9 * keysAt(later);
    }

    /** Whether the count fell evenly between two samples and before them: each half interval lost the same, within a tenth of the total. */
    boolean continuesDecline(int from, int to) {
        long halfMillis = millisBetween(from, to) / 2;
        long lost = keysAt(from) - keysAt(to);
        long lostBefore = keysAt(firstIndexWithin(halfMillis, from)) - keysAt(from);
        long lostInSecondHalf = keysAt(firstIndexWithin(halfMillis, to)) - keysAt(to);
        return Math.abs(lostBefore - lost / 2) < lost / 10 && Math.abs(lostInSecondHalf - lost / 2) < lost / 10;
    }
}
