package dev.lockstep.sync.internal.verify.recheck;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/** Estimates the time before which the target has every write of the source, from the replication offsets of both. Not thread-safe. */
final class TargetLag {
    /* The source's offsets are sampled. Once the target's offsets reach a sample, it has every write before the sample's time. A replica
     * reports its offset exactly. Sync stores its offsets once a second, so the lag that they last showed is assumed to last until the
     * next ones are due. A target without offsets, or whose offsets stand still because nothing feeds it, is assumed to have a fixed
     * lag. */

    /** The assumed lag is this fraction of the time for which a key may keep changing. */
    private static final int ASSUMED_LAG_DIVISOR = 20;

    /** A margin for the variation of sync's lag between two stored offsets. */
    private static final long MIN_EXTRAPOLATED_LAG_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    private static final long MAX_EXTRAPOLATION_NANOS = TimeUnit.MILLISECONDS.toNanos(1_200);

    /** After this time without progress, the target's offsets are taken to be those of a copy that has stopped. */
    static final Duration STALL_TIMEOUT = Duration.ofSeconds(3);

    private static final int MAX_SAMPLES = 1_000;

    /**
     * Replication offsets, by replication id.
     *
     * @param areCurrent false if they were stored some time ago
     */
    record Offsets(Map<String, Long> byId, boolean areCurrent) {
        static final Offsets NONE = new Offsets(Map.of(), false);
    }

    private record Sample(long nanos, Map<String, Long> offsets) {
        boolean isReachedBy(Offsets target) {
            return !Collections.disjoint(offsets.keySet(), target.byId.keySet())
                    && offsets.entrySet().stream()
                            .allMatch(shard ->
                                    target.byId.getOrDefault(shard.getKey(), Long.MAX_VALUE) >= shard.getValue());
        }
    }

    private final long assumedNanos;
    private final ArrayDeque<Sample> unreached = new ArrayDeque<>();
    private Offsets lastOffsets = Offsets.NONE;
    private long lastProgressNanos;

    /** When the latest reached sample was taken, and when it was found reached. */
    private long reachedSampleNanos = Long.MIN_VALUE;

    private long reachedAtNanos;

    TargetLag(Duration settleTimeout) {
        this.assumedNanos = assumedNanos(settleTimeout.toNanos());
    }

    /** The lag of a target whose offsets are unknown. */
    static long assumedNanos(long settleTimeoutNanos) {
        return settleTimeoutNanos / ASSUMED_LAG_DIVISOR;
    }

    /**
     * Takes new offsets, and returns a time before which the target has every write; {@code Long.MIN_VALUE} if none is known yet.
     *
     * @param startNanos before the source's offsets were read
     * @param nowNanos after the target's were read
     */
    long update(long startNanos, Map<String, Long> source, Offsets target, long nowNanos) {
        if (unreached.size() == MAX_SAMPLES) {
            unreached.removeLast();
        }
        unreached.add(new Sample(startNanos, source));
        if (!target.equals(lastOffsets)) {
            lastOffsets = target;
            lastProgressNanos = nowNanos;
        }
        // A sample from before a failover may never be reached, but a later one implies it.
        for (Sample sample : unreached) {
            if (sample.isReachedBy(target)) {
                reachedSampleNanos = sample.nanos;
                reachedAtNanos = nowNanos;
            }
        }
        unreached.removeIf(sample -> sample.nanos <= reachedSampleNanos);
        if (unreached.isEmpty()) {
            lastProgressNanos = nowNanos;
        }
        long assumed = nowNanos - assumedNanos;
        if (Collections.disjoint(source.keySet(), target.byId.keySet())
                || nowNanos - lastProgressNanos > STALL_TIMEOUT.toNanos()) {
            return assumed;
        }
        long measured = target.areCurrent ? reachedSampleNanos : extrapolate(nowNanos);
        return target.byId.keySet().containsAll(source.keySet()) ? measured : Math.min(measured, assumed);
    }

    private long extrapolate(long nowNanos) {
        if (reachedSampleNanos == Long.MIN_VALUE) {
            return reachedSampleNanos;
        }
        long lagNanos = Math.max(MIN_EXTRAPOLATED_LAG_NANOS, reachedAtNanos - reachedSampleNanos);
        return Math.max(reachedSampleNanos, Math.min(nowNanos, reachedAtNanos + MAX_EXTRAPOLATION_NANOS) - lagNanos);
    }
}
