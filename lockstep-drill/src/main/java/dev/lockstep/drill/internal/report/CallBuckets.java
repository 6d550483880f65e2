package dev.lockstep.drill.internal.report;

import dev.lockstep.drill.Throughput;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;

/** Counts the calls of one client or cache by the quarter of a second in which they ended. */
public final class CallBuckets {

    /** What is counted, as in {@link Throughput}. */
    public enum Series {
        READS,
        WRITES,
        FAILED,
        VIOLATIONS,
        UNCONFIRMED
    }

    private static final long BUCKET_NANOS = 250_000_000;

    private final Map<Series, int[]> counts = new EnumMap<>(Series.class);
    private final int bucketCount;

    public CallBuckets(long lengthNanos) {
        bucketCount = (int) (lengthNanos / BUCKET_NANOS) + 1;
    }

    /** A moment before or after the drill counts for the first or the last bucket. */
    public void increment(Series series, long atNanos) {
        buckets(series)[Math.clamp(atNanos / BUCKET_NANOS, 0, bucketCount - 1)]++;
    }

    public Throughput throughput() {
        return new Throughput(
                BUCKET_NANOS,
                toList(Series.READS),
                toList(Series.WRITES),
                toList(Series.FAILED),
                toList(Series.VIOLATIONS),
                toList(Series.UNCONFIRMED));
    }

    private List<Integer> toList(Series series) {
        return Arrays.stream(buckets(series)).boxed().toList();
    }

    private int[] buckets(Series series) {
        return counts.computeIfAbsent(series, _ -> new int[bucketCount]);
    }
}
