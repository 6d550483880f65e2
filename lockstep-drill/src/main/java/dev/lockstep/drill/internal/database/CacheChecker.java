package dev.lockstep.drill.internal.database;

import dev.lockstep.drill.Disagreement;
import dev.lockstep.drill.Disagreement.Finding;
import dev.lockstep.drill.Disagreement.Occurrence;
import dev.lockstep.drill.internal.database.CacheHistory.Commit;
import dev.lockstep.drill.internal.database.CacheHistory.InvalidationGap;
import dev.lockstep.drill.internal.database.CacheHistory.Read;
import dev.lockstep.drill.internal.database.CacheUnderTest.Promise;
import dev.lockstep.drill.internal.report.Formats;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Checks the reads of a database cache that a drill has recorded. It finds stale reads, rows that are still stale at the end, and values
 * that were read without having been committed. Times are nanoseconds since the drill's first call.
 *
 * <p>Each commit increments its row's version. A read <em>may</em> see that version once the commit has begun. The cache's guarantee
 * ({@code Promise}) decides from when a read <em>must</em> see it: when the commit returned, when the writer invalidated the cache
 * ({@code SINCE_NOTIFIED}), or after a staleness bound. Where the order of events is uncertain, no violation is reported.
 *
 * <p>A Redis failover may lose an invalidation, which the writer's process then resends. During this <em>invalidation gap</em>, other
 * processes may read the older value.
 */
final class CacheChecker {
    private final CacheHistory history;
    private final Promise promise;
    private final ReplicaReadExemption exemption;
    /**
     * Sorted by start time, latest first. Empty unless the guarantee starts at the invalidation ({@code SINCE_NOTIFIED}), since no other
     * guarantee tolerates gaps.
     */
    private final List<InvalidationGap> gaps;

    /** For each row, the time from which each version must be visible. */
    private final Map<Integer, TreeMap<Long, Commit>> requiredCommitsByRow = new HashMap<>();

    private CacheChecker(CacheHistory history, Promise promise, ReplicaReadExemption exemption) {
        this.history = history;
        this.promise = promise;
        this.exemption = exemption;
        this.gaps = history.invalidationGaps().stream()
                .filter(_ -> promise == Promise.SINCE_NOTIFIED)
                .sorted(Comparator.comparingLong(InvalidationGap::fromNanos).reversed())
                .toList();
        history.commits().stream()
                .filter(commit -> promise.visibleFromNanos(commit) != CacheHistory.NEVER)
                .sorted(Comparator.comparingLong(promise::visibleFromNanos))
                .forEach(this::addRequiredCommit);
    }

    private void addRequiredCommit(Commit commit) {
        TreeMap<Long, Commit> requiredByTime = requiredCommitsByRow.computeIfAbsent(commit.row(), _ -> new TreeMap<>());
        if (requiredByTime.isEmpty()
                || requiredByTime.lastEntry().getValue().version().number()
                        < commit.version().number()) {
            requiredByTime.put(promise.visibleFromNanos(commit), commit);
        }
    }

    /** Returns three findings, in this order: stale reads, rows left stale, and uncommitted reads. */
    static List<Finding> check(CacheHistory history, Promise promise, ReplicaReadExemption exemption) {
        CacheChecker checker = new CacheChecker(history, promise, exemption);
        return List.of(checker.findStaleReads(), checker.findRowsLeftStale(), checker.findUncommittedReads());
    }

    /** The newest version that a read must see if it begins at this moment; null if any will do. */
    private @Nullable Commit requiredCommit(int row, long atNanos) {
        Map.Entry<Long, Commit> last =
                requiredCommitsByRow.getOrDefault(row, new TreeMap<>()).lowerEntry(atNanos);
        return last == null ? null : last.getValue();
    }

    /**
     * Returns the time as of which a read must be up to date. That is normally the read's start. For a read that starts in an invalidation
     * gap, it is the start of the gap. Overlapping gaps count as one.
     */
    private long visibilityCutoffNanos(long invokedNanos) {
        long cutoffNanos = invokedNanos;
        for (InvalidationGap gap : gaps) {
            // Extend the gap by the near-cache lease: the time for which a process may still use its in-memory copy.
            if (gap.fromNanos() <= cutoffNanos && cutoffNanos - CacheKind.NEAR_CACHE_LEASE.toNanos() <= gap.toNanos()) {
                cutoffNanos = gap.fromNanos();
            }
        }
        return cutoffNanos;
    }

    private Finding findStaleReads() {
        List<Occurrence> violations = new ArrayList<>();
        for (Read read : history.reads()) {
            Commit missed = requiredCommit(read.row(), visibilityCutoffNanos(read.invokedNanos()));
            if (missed != null && isStale(read, missed.version())) {
                violations.add(new Occurrence(
                        read.returnedNanos(),
                        "Row " + read.row() + ": a read between " + Formats.timestamp(read.invokedNanos()) + " and "
                                + Formats.timestamp(read.returnedNanos()) + " returned " + read.version()
                                + ", although "
                                + missed.version() + " "
                                + describeCommit(missed) + explanation(read)));
            }
        }
        return finding(Disagreement.OLD_READ, history.reads().size(), violations);
    }

    /**
     * Whether the read returned a version older than required, and is not exempt. A read without any version is left to
     * {@link #findUncommittedReads}.
     */
    private boolean isStale(Read read, RowVersion required) {
        return !read.version().equals(RowVersion.NONE)
                && read.version().number() < required.number()
                && !exemption.covers(read, promise);
    }

    /** Describes where the value came from, and when the last lost invalidations were resent. Both help to find the cause. */
    private String explanation(Read read) {
        String origin = read.origin().isEmpty()
                ? ""
                : ". The stale value was read by " + read.reader() + ", after " + read.origin();
        return origin
                + gaps.stream()
                        .map(InvalidationGap::toNanos)
                        .filter(endNanos -> endNanos < read.invokedNanos())
                        .max(Comparator.naturalOrder())
                        .map(endNanos -> ". Replay of the invalidations lost in the last failover had finished by "
                                + Formats.timestamp(endNanos))
                        .orElse("");
    }

    private String describeCommit(Commit commit) {
        return "had been committed at " + Formats.timestamp(commit.endedNanos())
                + (promise == Promise.SINCE_NOTIFIED
                        ? ", and the cache had been invalidated at " + Formats.timestamp(commit.notifiedNanos())
                        : "");
    }

    /** Checks the final read of each row, made after all writers had stopped. */
    private Finding findRowsLeftStale() {
        List<Occurrence> violations = new ArrayList<>();
        history.finalStates().forEach((row, finalState) -> {
            // NEVER is later than any time, so this is the newest commit that must ever be visible.
            Commit last = requiredCommit(row, CacheHistory.NEVER);
            // Normally the final reads must match the database. With SINCE_NOTIFIED they need only see the last commit
            // whose writer invalidated the cache, and nothing is required if there was no such commit.
            RowVersion required =
                    promise != Promise.SINCE_NOTIFIED || last == null ? finalState.stored() : last.version();
            boolean hasRequiredVersion = promise != Promise.SINCE_NOTIFIED || last != null;
            finalState.reads().stream()
                    .filter(read -> hasRequiredVersion && isStale(read, required))
                    .findFirst()
                    .ifPresent(read -> violations.add(new Occurrence(
                            CacheHistory.NEVER,
                            "Row " + row + " is " + read.version() + " in the cache but " + finalState.stored()
                                    + " in the database"
                                    + (last == null ? "" : "; " + last.version() + " " + describeCommit(last))
                                    + explanation(read))));
        });
        return finding(Disagreement.LEFT_OLD, history.finalStates().size(), violations);
    }

    /**
     * Finds reads of a version whose commit had not begun when the read returned. A row's initial version, {@code FIRST}, needs no commit.
     */
    private Finding findUncommittedReads() {
        Map<Integer, Map<RowVersion, Long>> commitStartNanosByRow = new HashMap<>();
        history.commits()
                .forEach(commit -> commitStartNanosByRow
                        .computeIfAbsent(commit.row(), _ -> new HashMap<>())
                        .put(commit.version(), commit.invokedNanos()));
        List<Occurrence> violations = new ArrayList<>();
        List<Read> reads = new ArrayList<>(history.reads());
        history.finalStates().values().forEach(finalState -> reads.addAll(finalState.reads()));
        for (Read read : reads) {
            Long commitStartNanos =
                    commitStartNanosByRow.getOrDefault(read.row(), Map.of()).get(read.version());
            if (!read.version().equals(RowVersion.FIRST)
                    && (commitStartNanos == null || commitStartNanos > read.returnedNanos())) {
                violations.add(new Occurrence(
                        read.returnedNanos(),
                        "Row " + read.row() + ": a read returned " + read.version() + " at "
                                + Formats.timestamp(read.returnedNanos()) + ", but that version "
                                + (commitStartNanos == null ? "was never committed" : "was not yet committed")));
            }
        }
        return finding(Disagreement.NEVER_COMMITTED, reads.size(), violations);
    }

    private static Finding finding(Disagreement kind, long checkedCount, List<Occurrence> violations) {
        violations.sort(Comparator.comparingLong(Occurrence::atNanos));
        return new Finding(kind, checkedCount, violations);
    }
}
