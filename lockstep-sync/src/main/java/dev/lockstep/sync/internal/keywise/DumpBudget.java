package dev.lockstep.sync.internal.keywise;

import dev.lockstep.sync.internal.source.DumpCost;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/** The share of each primary's time that reading large keys again may take. Pure; thread-safe. */
final class DumpBudget {

    /* A read is allowed by an estimate, and paid afterwards by the time that it took. So a key of any size gets its turn, and a wrong
     * estimate does not change the share. */

    /** A primary saves up this much unused time. A distant copy has few turns, and must read several keys in each. */
    private static final long MOST_SAVED = TimeUnit.SECONDS.toNanos(1);

    /** Admits the keys of one batch, one after another. */
    interface Allowance {
        /** Once it has refused a key of a shard it refuses all others, so no key is overtaken. */
        boolean admits(String shard, long bytes);
    }

    private final Map<String, Long> restsUntil = new HashMap<>();

    Allowance allowance(long now) {
        Map<String, Long> left = new HashMap<>();
        return (shard, bytes) -> {
            long saved = left.computeIfAbsent(shard, first -> now - restsUntil(shard, now));
            left.put(shard, saved - DumpCost.restNanos(DumpCost.estimatedNanos(bytes)));
            return saved >= 0;
        };
    }

    /** When the shard's latest rest has ended or will end, but not further back than it can save. */
    synchronized long restsUntil(String shard, long now) {
        long earliest = now - MOST_SAVED;
        long until = restsUntil.getOrDefault(shard, earliest);
        return until - earliest < 0 ? earliest : until;
    }

    /** @param began when the read was admitted */
    synchronized void pay(String shard, long workNanos, long began) {
        restsUntil.put(shard, restsUntil(shard, began) + DumpCost.restNanos(workNanos));
    }
}
