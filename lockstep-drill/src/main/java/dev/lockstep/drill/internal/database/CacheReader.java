package dev.lockstep.drill.internal.database;

import dev.lockstep.drill.internal.database.CacheHistory.Failure;
import dev.lockstep.drill.internal.database.CacheHistory.Read;
import dev.lockstep.drill.internal.database.CacheHistory.ReplicaLoad;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.LongSupplier;

/**
 * A reader of the database drill: reads rows through a cache, and records the results. One thread reads; any thread may fetch the records.
 */
final class CacheReader {
    private final CacheAdapter cache;
    private final int pod;
    private final CacheRun.Counters counters;
    private final LongSupplier nanoClock;
    private final Queue<Read> reads = new ConcurrentLinkedQueue<>();

    CacheReader(CacheAdapter cache, int pod, CacheRun.Counters counters, LongSupplier nanoClock) {
        this.cache = cache;
        this.pod = pod;
        this.counters = counters;
        this.nanoClock = nanoClock;
    }

    /** Reads rows of one {@link CacheKind} in one call. Returns whether it succeeded. */
    boolean read(List<Integer> rows) {
        Map<Integer, String> valuesFromReplica = new HashMap<>();
        long countedBefore = cache.replicaLoadCount();
        long invokedNanos = nanoClock.getAsLong();
        Map<Integer, String> values;
        try {
            values = ScopedValue.where(ItemLoader.FROM_REPLICA, valuesFromReplica)
                    .call(() -> fetch(rows));
        } catch (Exception e) {
            counters.recordFailure(Failure.ofRead(nanoClock.getAsLong(), CacheRun.describeFailure(e)));
            return false;
        }
        long returnedNanos = nanoClock.getAsLong();
        // If a value came from a database replica, record whether the cache noticed that and counted it. This applies
        // only to the rows with such a value.
        ReplicaLoad replicaLoad = !valuesFromReplica.isEmpty() && claimReplicaCount(countedBefore)
                ? ReplicaLoad.COUNTED
                : ReplicaLoad.UNCOUNTED;
        for (int row : rows) {
            String value = values.get(row);
            reads.add(new Read(
                    row,
                    RowVersion.parse(value),
                    invokedNanos,
                    returnedNanos,
                    value != null && value.equals(valuesFromReplica.get(row)) ? replicaLoad : ReplicaLoad.NO,
                    pod,
                    Thread.currentThread().getName(),
                    ItemLoader.origin(value).intern())); // so that each distinct text is serialized only once
        }
        counters.rowsRead.add(rows.size());
        counters.calls.increment();
        return true;
    }

    private Map<Integer, String> fetch(List<Integer> rows) throws Exception {
        return rows.size() == 1
                ? Collections.singletonMap(rows.getFirst(), cache.get(rows.getFirst()))
                : cache.getAll(rows);
    }

    /**
     * Returns whether the cache's counter of loads from a database replica increased during this call. Each increment is attributed to one
     * call only.
     */
    private boolean claimReplicaCount(long countBefore) {
        long count = cache.replicaLoadCount();
        // Readers share the cache's counter. Atomically claim one of its increments, which fails if other calls have
        // claimed them all.
        return count > countBefore
                && counters.claimedReplicaLoads.getAndUpdate(claimed -> claimed < count ? claimed + 1 : claimed)
                        < count;
    }

    List<Read> reads() {
        return List.copyOf(reads);
    }
}
