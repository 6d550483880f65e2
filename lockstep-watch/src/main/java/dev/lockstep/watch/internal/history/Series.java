package dev.lockstep.watch.internal.history;

import dev.lockstep.watch.internal.model.WatchState;
import java.util.Arrays;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/**
 * A shard's keys, memory and writes over one range: the fewest keys of each step, and the most of the rest. They are packed into one
 * array, since a hundred shards have 120,000 steps.
 */
public final class Series {

    private static final int FIGURES = 4;
    private static final int NO_STEP = -2;
    private static final int KILOBYTE = 1_024;

    /** What outlasts a restart: keys, used and most kilobytes, and writes a second, of each step up to {@code lastStep}. */
    @SuppressWarnings("ArrayRecordComponent") // only the JSON's form
    record Saved(long lastStep, int[] figures) {}

    /** The JSON of one shard, as columns. A step has the time of its end, so that no fall is drawn before its cause. An unknown figure is -1. */
    @SuppressWarnings("ArrayRecordComponent") // only the JSON's form
    public record Columns(
            String shard, long[] at, long[] keys, long[] usedBytes, long[] maxBytes, long[] writesPerSecond) {}

    private final Range range;
    private final int[] figures = new int[Range.STEPS * FIGURES];
    private long lastStep;

    Series(Range range, @Nullable Saved saved) {
        this.range = range;
        if (saved != null && saved.figures != null && saved.figures.length == figures.length) {
            System.arraycopy(saved.figures, 0, figures, 0, figures.length);
            lastStep = saved.lastStep;
        } else {
            Arrays.fill(figures, NO_STEP);
        }
    }

    void add(WatchState.Data data, long now) {
        long step = now / range.step();
        // The steps in between were not seen, or lie in the future because the clock was set back.
        for (long unseen = Math.max(Math.min(step, lastStep) + 1, Math.max(step, lastStep) - Range.STEPS + 1);
                unseen <= Math.max(step, lastStep);
                unseen++) {
            Arrays.fill(figures, place(unseen), place(unseen) + FIGURES, NO_STEP);
        }
        lastStep = step;
        int at = place(step);
        int keys = packed(data.keys(), 1);
        figures[at] = figures[at] < 0 ? keys : keys < 0 ? figures[at] : Math.min(keys, figures[at]);
        figures[at + 1] = Math.max(figures[at + 1], packed(data.usedBytes(), KILOBYTE));
        figures[at + 2] = packed(data.maxBytes(), KILOBYTE);
        figures[at + 3] = Math.max(figures[at + 3], packed(data.writesPerSecond(), 1));
    }

    private static int place(long step) {
        return Math.floorMod(step, Range.STEPS) * FIGURES;
    }

    private static int packed(@Nullable Long figure, int unit) {
        return figure == null ? -1 : (int) Math.min(Integer.MAX_VALUE, (figure + unit - 1) / unit);
    }

    Saved saved() {
        return new Saved(lastStep, figures.clone());
    }

    Columns columns(String shard, long now) {
        long present = now / range.step();
        long[] steps = LongStream.rangeClosed(
                        Math.max(present, lastStep) - Range.STEPS + 1, Math.min(present, lastStep))
                .filter(step -> figures[place(step)] != NO_STEP)
                .toArray();
        return new Columns(
                shard,
                Arrays.stream(steps)
                        .map(step -> Math.min(now, (step + 1) * range.step()))
                        .toArray(),
                column(steps, 0, 1),
                column(steps, 1, KILOBYTE),
                column(steps, 2, KILOBYTE),
                column(steps, 3, 1));
    }

    private long[] column(long[] steps, int figure, long unit) {
        return Arrays.stream(steps)
                .map(step -> figures[place(step) + figure])
                .map(value -> value < 0 ? -1 : value * unit)
                .toArray();
    }
}
