package dev.lockstep.drill.internal.database;

import dev.lockstep.drill.internal.database.CacheHistory.Commit;
import dev.lockstep.drill.internal.database.CacheHistory.CommitOverhead;
import dev.lockstep.drill.internal.database.CacheHistory.Failure;
import dev.lockstep.drill.internal.database.CacheHistory.FinalRowState;
import dev.lockstep.drill.internal.database.CacheHistory.InvalidationGap;
import dev.lockstep.drill.internal.database.CacheHistory.Read;
import dev.lockstep.drill.internal.database.CacheHistory.ReplicaLoad;
import dev.lockstep.drill.internal.database.CacheHistory.Sample;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** A made-up history of one row of a cache. Times are milliseconds; a version's writer has its number. */
final class CacheStory {
    private final List<Read> reads = new ArrayList<>();
    private final List<Commit> commits = new ArrayList<>();
    private final Map<Integer, FinalRowState> rest = new HashMap<>();
    private final List<InvalidationGap> lapses = new ArrayList<>();
    private final int row;
    final List<Failure> failures = new ArrayList<>();
    final List<CommitOverhead> parts = new ArrayList<>();
    final List<Sample> samples = new ArrayList<>();

    CacheStory() {
        this(0);
    }

    CacheStory(int row) {
        this.row = row;
    }

    static Sample sample(long atNanos, long reads, long hits) {
        return new Sample(atNanos, reads, new CacheAdapter.Counts(hits, 0, 0));
    }

    static RowVersion version(long number) {
        return number == 1 ? RowVersion.FIRST : new RowVersion(number, number);
    }

    private static long nanos(long millis) {
        return millis == CacheHistory.NEVER ? millis : millis * 1_000_000;
    }

    CacheStory read(RowVersion seen, long from, long to) {
        reads.add(new Read(row, seen, nanos(from), nanos(to), ReplicaLoad.NO, 1, "", ""));
        return this;
    }

    /** A read of a value as the loader gives it. */
    CacheStory read(String reader, String value, long from, long to) {
        reads.add(new Read(
                row,
                RowVersion.parse(value),
                nanos(from),
                nanos(to),
                ReplicaLoad.NO,
                1,
                reader,
                ItemLoader.origin(value)));
        return this;
    }

    CacheStory loadFromReplica(ReplicaLoad replica, int pod, long number, long from, long to) {
        reads.add(new Read(row, version(number), nanos(from), nanos(to), replica, pod, "", ""));
        return this;
    }

    CacheStory read(long number, long from, long to) {
        return read(version(number), from, to);
    }

    CacheStory commit(long number, long from, long to, long notified) {
        commits.add(new Commit(row, version(number), nanos(from), nanos(to), nanos(notified)));
        return this;
    }

    CacheStory rest(long cached, long stored) {
        return rest(ReplicaLoad.NO, cached, stored);
    }

    /** Pod 1 reads the row at the end. */
    CacheStory rest(ReplicaLoad replica, long cached, long stored) {
        rest.put(row, new FinalRowState(List.of(last(row, cached, replica)), version(stored)));
        return this;
    }

    private static Read last(int row, long number, ReplicaLoad replica) {
        return new Read(row, version(number), nanos(60_000), nanos(60_001), replica, 1, "", "");
    }

    CacheStory lapse(long from, long to) {
        lapses.add(new InvalidationGap(nanos(from), nanos(to)));
        return this;
    }

    /** So many rows that are as they were. */
    CacheStory quietRows() {
        for (int other = 1; other < ItemTable.ROW_COUNT; other++) {
            rest.put(other, new FinalRowState(List.of(last(other, 1, ReplicaLoad.NO)), RowVersion.FIRST));
        }
        return this;
    }

    CacheHistory history() {
        return new CacheHistory(reads, commits, rest, failures, parts, samples, lapses);
    }
}
