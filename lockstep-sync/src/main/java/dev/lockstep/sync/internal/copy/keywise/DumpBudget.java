package dev.lockstep.sync.internal.copy.keywise;

import dev.lockstep.sync.internal.transfer.source.DumpCost;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Limits the share of each source primary's time that is spent on repeated DUMPs of large keys. After each read, the primary gets a
 * cooldown proportional to the time that the read took. Thread-safe.
 */
final class DumpBudget {

    /* A read is admitted by an estimate, and charged afterwards by its measured time. So a key of any size gets its turn, and a wrong
     * estimate does not change the share. */

    /**
     * The limit on the idle time that a primary saves up as credit. Credit lets a copy over a slow network, which sends few batches, read
     * several large keys in each.
     */
    private static final long MAX_CREDIT_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** Admits the keys of one batch, one after another. Confined to one thread. */
    final class Allowance {
        private final long nowNanos;
        /** When each shard's cooldown would end, if the keys that were asked for took their estimated times. */
        private final Map<String, Long> expectedEndByShard = new HashMap<>();

        private Allowance(long nowNanos) {
            this.nowNanos = nowNanos;
        }

        /** Once it has refused a key of a shard it refuses all others, so no key is overtaken. */
        boolean admits(String shard, long bytes) {
            long endNanos = expectedEndByShard.computeIfAbsent(shard, _ -> cooldownEndNanos(shard, nowNanos));
            boolean hasCooledDown = nowNanos - endNanos >= 0;
            expectedEndByShard.put(shard, endNanos + DumpCost.cooldownNanos(DumpCost.estimatedNanos(bytes)));
            return hasCooledDown;
        }
    }

    private final Map<String, Long> cooldownEndByShard = new HashMap<>();

    Allowance allowance(long nowNanos) {
        return new Allowance(nowNanos);
    }

    /** When the shard's cooldown ends or ended, but at most {@link #MAX_CREDIT_NANOS} ago. */
    synchronized long cooldownEndNanos(String shard, long nowNanos) {
        long earliestNanos = nowNanos - MAX_CREDIT_NANOS;
        long endNanos = cooldownEndByShard.getOrDefault(shard, earliestNanos);
        return endNanos - earliestNanos < 0 ? earliestNanos : endNanos;
    }

    synchronized void charge(String shard, long workNanos, long admittedAtNanos) {
        cooldownEndByShard.put(shard, cooldownEndNanos(shard, admittedAtNanos) + DumpCost.cooldownNanos(workNanos));
    }
}
