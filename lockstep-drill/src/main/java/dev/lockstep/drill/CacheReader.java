package dev.lockstep.drill;

import dev.lockstep.drill.CacheHistory.Failure;
import dev.lockstep.drill.CacheHistory.Read;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** Reads rows through a cache, and records the results. Used by one thread. */
final class CacheReader implements CacheRun.Member {
    private final Caching caching;
    private final DatabaseWorkload workload;
    private final CacheRun.Tally tally;
    private final LongSupplier clock;
    private final List<Read> reads = new ArrayList<>();
    private final List<Failure> failures = new ArrayList<>();

    CacheReader(Caching caching, DatabaseWorkload workload, CacheRun.Tally tally, LongSupplier clock) {
        this.caching = caching;
        this.workload = workload;
        this.tally = tally;
        this.clock = clock;
    }

    @Override
    public void act() {
        List<Integer> rows = workload.rowsToRead();
        Map<Integer, RowVersion> replica = ItemLoader.watch();
        long invoked = clock.getAsLong();
        try {
            if (rows.size() == 1) {
                String value = caching.get(rows.get(0));
                keep(rows.get(0), value, invoked, clock.getAsLong(), replica);
            } else {
                Map<Integer, String> values = caching.getAll(rows);
                long returned = clock.getAsLong();
                rows.forEach(row -> keep(row, values.get(row), invoked, returned, replica));
            }
            tally.reads().add(rows.size());
            tally.calls().increment();
        } catch (Exception e) {
            failures.add(new Failure(clock.getAsLong(), CacheRun.reason(e), true));
            tally.failed().increment();
        }
    }

    private void keep(int row, @Nullable String value, long invoked, long returned, Map<Integer, RowVersion> replica) {
        RowVersion seen = RowVersion.parse(value);
        String reader = Thread.currentThread().getName();
        reads.add(new Read(
                row, seen, invoked, returned, seen.equals(replica.get(row)), reader, ItemLoader.origin(value)));
    }

    /** Read this only after the reader's thread has ended. */
    List<Read> reads() {
        return reads;
    }

    @Override
    public List<Failure> failures() {
        return failures;
    }
}
