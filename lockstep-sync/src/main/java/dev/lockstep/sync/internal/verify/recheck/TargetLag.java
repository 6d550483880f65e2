package dev.lockstep.sync.internal.verify.recheck;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/** Estimates the time before which the target has every write of the source, from the replication offsets of both. Not thread-safe. */
final class TargetLag {
    /* Each update takes a sample of the source's offsets. Once the target's offsets reach a sample, the target has every write before
     * that sample's time. What is returned depends on the target:
     *
     *     a replica, whose offsets are current           the time of the latest reached sample
     *     fed by sync, which stores them each second     that time, extrapolated: the last lag is taken to hold until the next are due
     *     no offsets, or stalled ones                    now, minus a fixed assumed lag */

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
        /** Considers only the shards for which the target has an offset; there must be one. */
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
            lastProgressNanos = nowNanos; // a target that has everything is not stalled
        }
        long assumed = nowNanos - assumedNanos;
        boolean hasStalled = nowNanos - lastProgressNanos > STALL_TIMEOUT.toNanos();
        if (hasStalled || Collections.disjoint(source.keySet(), target.byId.keySet())) {
            return assumed;
        }
        long measured = target.areCurrent ? reachedSampleNanos : extrapolate(nowNanos);
        boolean coversAllShards = target.byId.keySet().containsAll(source.keySet());
        return coversAllShards ? measured : Math.min(measured, assumed);
    }

    private long extrapolate(long nowNanos) {
        if (reachedSampleNanos == Long.MIN_VALUE) {
            return reachedSampleNanos;
        }
        long lagNanos = Math.max(MIN_EXTRAPOLATED_LAG_NANOS, reachedAtNanos - reachedSampleNanos);
        return Math.max(reachedSampleNanos, Math.min(nowNanos, reachedAtNanos + MAX_EXTRAPOLATION_NANOS) - lagNanos);
    }
}
