package dev.lockstep.drill.internal.database;

import dev.lockstep.drill.internal.database.CacheHistory.Failure;
import dev.lockstep.drill.internal.database.CacheHistory.Read;
import dev.lockstep.drill.internal.database.CacheHistory.Replica;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.LongSupplier;

/** Reads rows through a cache, and records the results. One thread reads; any thread may ask for the records. */
final class CacheReader {
    private final Caching caching;
    private final int pod;
    private final CacheRun.Tally tally;
    private final LongSupplier clock;
    private final Queue<Read> reads = new ConcurrentLinkedQueue<>();

    CacheReader(Caching caching, int pod, CacheRun.Tally tally, LongSupplier clock) {
        this.caching = caching;
        this.pod = pod;
        this.tally = tally;
        this.clock = clock;
    }

    /** Reads rows of one {@link CacheKind} in one call. Returns whether it succeeded. */
    boolean read(List<Integer> rows) {
        Map<Integer, String> replica = ItemLoader.watch();
        long countedBefore = caching.replicaAnswers();
        long invoked = clock.getAsLong();
        Map<Integer, String> values;
        try {
            values = rows.size() == 1
                    ? Collections.singletonMap(rows.get(0), caching.get(rows.get(0)))
                    : caching.getAll(rows);
        } catch (Exception e) {
            tally.fail(new Failure(clock.getAsLong(), CacheRun.reason(e), true));
            return false;
        }
        long returned = clock.getAsLong();
        Replica answered = !replica.isEmpty() && isCounted(countedBefore) ? Replica.COUNTED : Replica.UNCOUNTED;
        for (int row : rows) {
            String value = values.get(row);
            reads.add(new Read(
                    row,
                    RowVersion.parse(value),
                    invoked,
                    returned,
                    value != null && value.equals(replica.get(row)) ? answered : Replica.NO,
                    pod,
                    Thread.currentThread().getName(),
                    ItemLoader.origin(value).intern())); // so that a pod sends each text once
        }
        tally.reads().add(rows.size());
        tally.calls().increment();
        return true;
    }

    /** Whether the cache has counted a replica's answer during this call. Each increment of its counter is matched with one call only. */
    private boolean isCounted(long before) {
        long now = caching.replicaAnswers();
        return now > before && tally.replicaAnswers().getAndUpdate(used -> used < now ? used + 1 : used) < now;
    }

    List<Read> reads() {
        return List.copyOf(reads);
    }
}
