package dev.lockstep.watch.internal.history;

import dev.lockstep.watch.internal.model.WatchState;
import java.util.Arrays;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/**
 * A shard's time series for one chart range. Each step (time bucket) has four values: 0, the minimum key count; 1, the peak used memory in
 * KiB; 2, the latest {@code maxmemory} in KiB; 3, the peak writes per second. An unknown value is -1.
 *
 * <p>The steps form a ring buffer in one int array, since a hundred shards have 120,000 steps.
 */
public final class Series {

    private static final int VALUES_PER_STEP = 4;
    private static final int NO_DATA = -2;
    private static final int KILOBYTE = 1_024;

    /** The persisted ring buffer. */
    @SuppressWarnings("ArrayRecordComponent") // only serialized, never compared
    record Saved(long lastStep, int[] figures) {}

    /** One shard's chart data as JSON. A step has the time of its end, so that no drop is drawn before its cause. */
    @SuppressWarnings("ArrayRecordComponent") // only serialized, never compared
    public record Columns(
            String shard, long[] at, long[] keys, long[] usedBytes, long[] maxBytes, long[] writesPerSecond) {}

    private final Range range;
    private final int[] values = new int[Range.STEPS * VALUES_PER_STEP];
    private long lastStep;

    Series(Range range, @Nullable Saved saved) {
        this.range = range;
        if (saved != null && saved.figures != null && saved.figures.length == values.length) {
            System.arraycopy(saved.figures, 0, values, 0, values.length);
            lastStep = saved.lastStep;
        } else {
            Arrays.fill(values, NO_DATA);
        }
    }

    void add(WatchState.Data data, long nowMillis) {
        long step = nowMillis / range.stepMillis();
        // Clear the steps between the last write and now, at most one full ring. They were skipped, or lie in the
        // future because the clock was set back.
        for (long skipped = Math.max(Math.min(step, lastStep) + 1, Math.max(step, lastStep) - Range.STEPS + 1);
                skipped <= Math.max(step, lastStep);
                skipped++) {
            Arrays.fill(values, indexOf(skipped), indexOf(skipped) + VALUES_PER_STEP, NO_DATA);
        }
        lastStep = step;
        int index = indexOf(step);
        int keys = pack(data.keys(), 1);
        // The minimum of both key counts, ignoring an unknown (negative) value.
        boolean isNewMinimum = values[index] < 0 || (keys >= 0 && keys < values[index]);
        if (isNewMinimum) {
            values[index] = keys;
        }
        values[index + 1] = Math.max(values[index + 1], pack(data.usedBytes(), KILOBYTE));
        values[index + 2] = pack(data.maxBytes(), KILOBYTE);
        values[index + 3] = Math.max(values[index + 3], pack(data.writesPerSecond(), 1));
    }

    private static int indexOf(long step) {
        return Math.floorMod(step, Range.STEPS) * VALUES_PER_STEP;
    }

    private static int pack(@Nullable Long value, int unit) {
        return value == null ? -1 : (int) Math.min(Integer.MAX_VALUE, (value + unit - 1) / unit);
    }

    Saved saved() {
        return new Saved(lastStep, values.clone());
    }

    Columns columns(String shard, long nowMillis) {
        long currentStep = nowMillis / range.stepMillis();
        long[] steps = LongStream.rangeClosed(
                        Math.max(currentStep, lastStep) - Range.STEPS + 1, Math.min(currentStep, lastStep))
                .filter(step -> values[indexOf(step)] != NO_DATA)
                .toArray();
        return new Columns(
                shard,
                Arrays.stream(steps)
                        .map(step -> Math.min(nowMillis, (step + 1) * range.stepMillis()))
                        .toArray(),
                column(steps, 0, 1),
                column(steps, 1, KILOBYTE),
                column(steps, 2, KILOBYTE),
                column(steps, 3, 1));
    }

    private long[] column(long[] steps, int valueIndex, long unit) {
        return Arrays.stream(steps)
                .map(step -> values[indexOf(step) + valueIndex])
                .map(value -> value < 0 ? -1 : value * unit)
                .toArray();
    }
}
