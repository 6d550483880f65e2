package dev.lockstep.watch.internal.history;

import dev.lockstep.topology.Node;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.watch.internal.model.Loss;
import dev.lockstep.watch.internal.model.WatchState;
import java.util.BitSet;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/**
 * Tracks one shard's data from periodic INFO samples of its primary: current statistics, their time series, and data-loss detection. Not
 * thread-safe.
 */
final class ShardData {

    /**
     * The persisted state. Times are epoch milliseconds.
     *
     * @param slots identify the shard after a restart, when a cluster's shard may have another name
     * @param doubtedAt when the primary last restarted from files that may have lacked writes
     * @param counted the last sample with key counts
     */
    record Saved(
            List<SlotRange> slots,
            long seenAt,
            long doubtedAt,
            @Nullable DataSample counted,
            Map<String, Series.Saved> series) {

        static final Saved EMPTY = new Saved(List.of(), 0, 0, null, Map.of());

        Saved {
            slots = List.copyOf(slots);
            series = Map.copyOf(series);
        }
    }

    /**
     * A replaced primary that still acts as a primary. All writes that it still accepts will be lost.
     *
     * @param sample its last sample before it was replaced
     * @param successor the first sample of the new primary
     */
    private record FormerPrimary(DataSample sample, ShardLossDetector detector, DataSample successor) {}

    private final Map<Range, Series> series = new EnumMap<>(Range.class);
    private ShardLossDetector detector;

    private @Nullable FormerPrimary former;
    private List<SlotRange> slots;
    private long seenAtMillis;
    private long unverifiedRestartAtMillis;

    /** The last sample since this monitor started. Its counts are -1 if the server does not report them. */
    private @Nullable DataSample lastSample;

    private @Nullable Long writesPerSecond;
    private long fullCopies;

    /** The DEL and UNLINK calls between the last two samples. */
    private long lastIntervalDeletes;

    /** When a burst of such calls last reduced the key count. */
    private long deleteBurstAtMillis;

    ShardData(Saved saved) {
        slots = saved.slots;
        seenAtMillis = saved.seenAt;
        unverifiedRestartAtMillis = saved.doubtedAt;
        DataSample baseline = saved.counted == null || saved.counted.keys() < 0 ? null : saved.counted;
        detector = new ShardLossDetector(
                baseline, slots.stream().mapToInt(SlotRange::size).sum());
        for (Range range : Range.values()) {
            series.put(range, new Series(range, saved.series.get(range.label)));
        }
    }

    /** Adds a sample of the shard's primary. Returns the loss since the previous one, or null. */
    @Nullable
    Loss addSample(DataSample sample, Shard shard) {
        DataSample before = lastSample;
        lastSample = sample;
        if (before == null || !sample.isSameProcess(before)) {
            writesPerSecond = null;
        } else {
            fullCopies += Math.max(0, sample.fullCopies() - before.fullCopies());
            long deletes = sample.deletions() - before.deletions();
            deleteBurstAtMillis = deletes > 2 * lastIntervalDeletes && sample.keys() < before.keys()
                    ? sample.at()
                    : deleteBurstAtMillis;
            lastIntervalDeletes = deletes;
            // A save resets the change counter, and a flush inflates it. The previous rate is kept for such an
            // interval.
            boolean flushed = sample.flushAlls() != before.flushAlls() || sample.flushDbs() != before.flushDbs();
            if (!flushed
                    && before.changes() >= 0
                    && sample.changes() >= before.changes()
                    && sample.at() > before.at()) {
                writesPerSecond = Math.round(1e3 * (sample.changes() - before.changes()) / (sample.at() - before.at()));
            }
        }
        if (sample.keys() < 0) {
            return null;
        }
        DataSample baseline = lastSampleWithKeys();
        // If the replaced primary still accepts writes, it keeps its detector, and the new primary starts with an
        // empty one.
        if (former == null
                && before != null
                && baseline != null
                && !sample.isSameProcess(baseline)
                && isStillActingAsPrimary(baseline, shard)) {
            former = new FormerPrimary(baseline, detector, sample);
            detector = new ShardLossDetector(null, 0);
        }
        Loss loss = detector.addSample(sample, shard);
        if (loss == null && baseline != null && baseline.keys() > 0 && sample.mayLackChanges(baseline)) {
            unverifiedRestartAtMillis = sample.at();
        }
        return loss;
    }

    /** Keeps sampling a replaced primary that still accepts writes. Once it stops, returns the data lost with it; otherwise null. */
    @Nullable
    Loss checkFormerPrimary(Shard shard, Function<Node, List<DataSample>> samplesOf) {
        FormerPrimary replaced = former;
        if (replaced == null) {
            return null;
        }
        shard.replicas().stream()
                .filter(node -> node.address().toString().equals(replaced.sample.server()))
                .flatMap(node -> samplesOf.apply(node).stream())
                .filter(sample -> sample.isSameProcess(replaced.sample) && sample.keys() >= 0)
                .forEach(sample -> replaced.detector.addSample(sample, shard));
        if (isStillActingAsPrimary(replaced.sample, shard)) {
            return null;
        }
        former = null;
        // Nothing is lost if the replaced server is the primary again, with the same replication ID. Otherwise compare
        // its final sample with the successor's first.
        DataSample latest = lastSampleWithKeys();
        boolean isBack = latest != null
                && latest.isSameProcess(replaced.sample)
                && latest.history().equals(replaced.sample.history());
        return isBack ? null : replaced.detector.addSample(replaced.successor, shard);
    }

    private static boolean isStillActingAsPrimary(DataSample sample, Shard shard) {
        return shard.replicas().stream()
                .anyMatch(node -> node.reachable()
                        && sample.process().equals(node.runId())
                        && node.info() != null
                        && node.info().role() == Role.PRIMARY);
    }

    /** Appends the current statistics to the time series, and returns them; null without a fresh sample of a reachable primary. */
    WatchState.@Nullable Data recordCurrentStats(Shard shard, long freshSinceMillis, long nowMillis) {
        slots = shard.slots();
        seenAtMillis = nowMillis;
        Node primary = shard.primary();
        if (lastSample == null || lastSample.at() < freshSinceMillis || primary == null || !primary.reachable()) {
            return null;
        }
        WatchState.Data data = new WatchState.Data(
                nullIfUnknown(lastSample.keys()),
                nullIfUnknown(lastSample.usedBytes()),
                nullIfUnknown(lastSample.maxBytes()),
                writesPerSecond);
        series.values().forEach(each -> each.add(data, nowMillis));
        return data;
    }

    private static @Nullable Long nullIfUnknown(long value) {
        return value < 0 ? null : value;
    }

    @Nullable
    DataSample lastSample() {
        return lastSample;
    }

    @Nullable
    DataSample lastSampleWithKeys() {
        return detector.last();
    }

    /** The minimum key count of each time bucket that ends after the given time. */
    LongStream minKeysPerStep(Range range, long sinceMillis, long nowMillis) {
        Series.Columns columns = columns("", range, nowMillis);
        return IntStream.range(0, columns.at().length)
                .filter(step -> columns.at()[step] > sinceMillis)
                .mapToLong(step -> columns.keys()[step])
                .filter(keys -> keys >= 0);
    }

    /**
     * The highest key count since the given time, or since the last burst of deletes if that is later. Past counts are the minimum of their
     * time bucket.
     */
    long peakKeys(long sinceMillis, long nowMillis) {
        DataSample latest = lastSampleWithKeys();
        long currentKeys = latest == null ? 0 : latest.keys();
        return Math.max(
                currentKeys,
                minKeysPerStep(
                                Range.MINUTES,
                                Math.max(sinceMillis, deleteBurstAtMillis + 2 * Range.MINUTES.stepMillis()),
                                nowMillis)
                        .max()
                        .orElse(0));
    }

    /** When the primary last started from files that may have lacked changes; 0 if never. */
    long unverifiedRestartAtMillis() {
        return unverifiedRestartAtMillis;
    }

    /** How many full syncs the shard's primaries have served since this process started. */
    long fullCopies() {
        return fullCopies;
    }

    long seenAtMillis() {
        return seenAtMillis;
    }

    /** How many of the last recorded slots belong to the given shard. */
    int countCommonSlots(Shard shard) {
        BitSet common = SlotRange.toSet(slots);
        common.and(SlotRange.toSet(shard.slots()));
        return common.cardinality();
    }

    Series.Columns columns(String name, Range range, long nowMillis) {
        return Objects.requireNonNull(series.get(range)).columns(name, nowMillis);
    }

    Saved saved() {
        Map<String, Series.Saved> steps = new HashMap<>();
        series.forEach((range, each) -> steps.put(range.label, each.saved()));
        return new Saved(slots, seenAtMillis, unverifiedRestartAtMillis, lastSampleWithKeys(), steps);
    }
}
