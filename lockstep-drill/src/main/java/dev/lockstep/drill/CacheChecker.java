package dev.lockstep.drill;

import dev.lockstep.drill.CacheHistory.AtRest;
import dev.lockstep.drill.CacheHistory.Commit;
import dev.lockstep.drill.CacheHistory.Read;
import dev.lockstep.drill.CachedSubject.Promise;
import dev.lockstep.drill.Disagreement.Finding;
import dev.lockstep.drill.Disagreement.Occurrence;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Finds where a cache and its database disagreed. Pure functions of a history.
 *
 * <p>They accuse only where every possible course of events would be a broken promise: a commit counts from when it had returned,
 * or the cache had been told of it; a value may be seen from when its commit had begun. Where the cache is told, a failover may lose
 * that, and then the writer's process says it again: until it has, others may read what was there before.
 */
final class CacheChecker {
    /**
     * A time in which a failover may have lost what the cache was told, and nobody may have said it again yet.
     *
     * @param from what was told before is not lost
     * @param to from here on all has been said again
     */
    record Lapse(long from, long to) {}

    private final CacheHistory history;
    private final Promise promise;
    private final List<Lapse> lapses;

    /** For each row, from which moment on it must be seen that it had which version. */
    private final Map<Integer, TreeMap<Long, Commit>> floors = new HashMap<>();

    private CacheChecker(CacheHistory history, Promise promise, List<Lapse> lapses) {
        this.history = history;
        this.promise = promise;
        this.lapses = promise == Promise.SINCE_TOLD ? lapses : List.of();
        history.commits().stream()
                .filter(commit -> promise.since(commit) != CacheHistory.NEVER)
                .sorted(Comparator.comparingLong(promise::since))
                .forEach(this::raise);
    }

    private void raise(Commit commit) {
        TreeMap<Long, Commit> floor = floors.computeIfAbsent(commit.row(), row -> new TreeMap<>());
        if (floor.isEmpty()
                || floor.lastEntry().getValue().made().number() < commit.made().number()) {
            floor.put(promise.since(commit), commit);
        }
    }

    /** One finding for each {@link Disagreement}, in their order. */
    static List<Finding> check(CacheHistory history, Promise promise, List<Lapse> lapses) {
        CacheChecker checker = new CacheChecker(history, promise, lapses);
        return List.of(checker.oldReads(), checker.leftOld(), checker.neverCommitted());
    }

    /** The newest version that a read must see which begins then; null if any will do. */
    private @Nullable Commit floor(int row, long moment) {
        Map.Entry<Long, Commit> last = floors.getOrDefault(row, new TreeMap<>()).lowerEntry(moment);
        return last == null ? null : last.getValue();
    }

    /** Until when all that had happened must be seen by a read that begins at this moment. */
    private long owed(long invoked) {
        long moment = invoked;
        for (Lapse lapse : lapses) {
            if (lapse.from() <= invoked && invoked <= lapse.to()) {
                moment = Math.min(moment, lapse.from());
            }
        }
        return moment;
    }

    private Finding oldReads() {
        List<Occurrence> found = new ArrayList<>();
        for (Read read : history.reads()) {
            Commit missed = floor(read.row(), owed(read.invoked()));
            if (missed != null
                    && !read.fromReplica()
                    && !read.seen().equals(Version.NONE)
                    && read.seen().number() < missed.made().number()) {
                found.add(new Occurrence(
                        read.returned(),
                        "Row " + read.row() + ": a read from " + Evidence.at(read.invoked()) + " to "
                                + Evidence.at(read.returned()) + " got " + read.seen() + "; " + missed.made() + " "
                                + since(missed)));
            }
        }
        return finding(Disagreement.OLD_READ, history.reads().size(), found);
    }

    private String since(Commit commit) {
        return "had been committed at " + Evidence.at(commit.ended())
                + (promise == Promise.SINCE_TOLD ? ", and the cache told at " + Evidence.at(commit.told()) : "");
    }

    private Finding leftOld() {
        List<Occurrence> found = new ArrayList<>();
        history.rest().forEach((row, rest) -> {
            Commit last = floor(row, CacheHistory.NEVER);
            // The database knows best what was committed, but not what the cache was told of.
            Version due = promise == Promise.SINCE_COMMIT || last == null ? rest.stored() : last.made();
            boolean owed = promise == Promise.SINCE_COMMIT || last != null;
            if (owed && !rest.cached().equals(Version.NONE) && rest.cached().number() < due.number()) {
                found.add(new Occurrence(
                        CacheHistory.NEVER,
                        "Row " + row + " is " + rest.cached() + " in the cache, and " + rest.stored()
                                + " in the database" + (last == null ? "" : "; " + last.made() + " " + since(last))));
            }
        });
        return finding(Disagreement.LEFT_OLD, history.rest().size(), found);
    }

    private Finding neverCommitted() {
        Map<Integer, Map<Version, Long>> committed = new HashMap<>();
        history.commits()
                .forEach(commit -> committed
                        .computeIfAbsent(commit.row(), row -> new HashMap<>())
                        .put(commit.made(), commit.invoked()));
        List<Occurrence> found = new ArrayList<>();
        for (Read read : history.reads()) {
            Long since = committed.getOrDefault(read.row(), Map.of()).get(read.seen());
            if (!read.seen().equals(Version.FIRST) && (since == null || since > read.returned())) {
                found.add(new Occurrence(
                        read.returned(),
                        "Row " + read.row() + ": a read got " + read.seen() + " at " + Evidence.at(read.returned())
                                + ", which " + (since == null ? "nobody ever committed" : "was committed later")));
            }
        }
        for (Map.Entry<Integer, AtRest> rest : history.rest().entrySet()) {
            Version cached = rest.getValue().cached();
            if (!cached.equals(Version.FIRST)
                    && !committed.getOrDefault(rest.getKey(), Map.of()).containsKey(cached)) {
                found.add(new Occurrence(
                        CacheHistory.NEVER,
                        "Row " + rest.getKey() + " is " + cached + " at the end, which nobody ever committed"));
            }
        }
        return finding(
                Disagreement.NEVER_COMMITTED,
                history.reads().size() + history.rest().size(),
                found);
    }

    private static Finding finding(Disagreement what, long judged, List<Occurrence> found) {
        found.sort(Comparator.comparingLong(Occurrence::atNanos));
        return new Finding(what, judged, found);
    }
}
