package dev.lockstep.drill;

import dev.lockstep.drill.CacheHistory.AtRest;
import dev.lockstep.drill.CacheHistory.Commit;
import dev.lockstep.drill.CacheHistory.Failure;
import dev.lockstep.drill.CacheHistory.Part;
import dev.lockstep.drill.CacheHistory.Read;
import dev.lockstep.drill.CacheHistory.Sample;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** A made-up history of one row of a cache. Times are milliseconds; a version's writer has its number. */
final class CacheStory {
    private final List<Read> reads = new ArrayList<>();
    private final List<Commit> commits = new ArrayList<>();
    private final Map<Integer, AtRest> rest = new HashMap<>();
    final List<Failure> failures = new ArrayList<>();
    final List<Part> parts = new ArrayList<>();
    final List<Sample> samples = new ArrayList<>();

    static RowVersion version(long number) {
        return number == 1 ? RowVersion.FIRST : new RowVersion(number, number);
    }

    private static long nanos(long millis) {
        return millis == CacheHistory.NEVER ? millis : millis * 1_000_000;
    }

    CacheStory read(RowVersion seen, long from, long to) {
        reads.add(new Read(0, seen, nanos(from), nanos(to), false, "", ""));
        return this;
    }

    /** A read of a value as the loader gives it. */
    CacheStory read(String reader, String value, long from, long to) {
        reads.add(
                new Read(0, RowVersion.parse(value), nanos(from), nanos(to), false, reader, ItemLoader.origin(value)));
        return this;
    }

    CacheStory loadFromReplica(long number, long from, long to) {
        reads.add(new Read(0, version(number), nanos(from), nanos(to), true, "", ""));
        return this;
    }

    CacheStory read(long number, long from, long to) {
        return read(version(number), from, to);
    }

    CacheStory commit(long number, long from, long to, long told) {
        commits.add(new Commit(0, version(number), nanos(from), nanos(to), nanos(told)));
        return this;
    }

    CacheStory rest(long cached, long stored) {
        rest.put(0, new AtRest(version(cached), version(stored)));
        return this;
    }

    /** So many rows that are as they were. */
    CacheStory quietRows() {
        for (int row = 1; row < Items.COUNT; row++) {
            rest.put(row, new AtRest(RowVersion.FIRST, RowVersion.FIRST));
        }
        return this;
    }

    CacheHistory history() {
        return new CacheHistory(reads, commits, rest, failures, parts, samples);
    }
}
