package dev.lockstep.drill;

import java.util.List;
import java.util.Map;

/**
 * The result of a database drill for one caching strategy.
 *
 * @param name the strategy's name, such as {@code never older}
 * @param isControl whether the cache runs only for comparison
 * @param settings the cache's settings, one line each
 * @param findings one for each kind of {@link Disagreement} between cache and database, in declaration order
 */
public record CacheResult(
        String name,
        boolean isControl,
        List<String> settings,
        Verdict verdict,
        List<Disagreement.Finding> findings,
        Figures figures,
        Throughput throughput) {

    /**
     * The cache's statistics, whatever the verdict.
     *
     * @param reads the number of rows read
     * @param hits the hit ratio of Redis and near caches together, from 0 to 1
     * @param calmHits the hit ratio outside of faults; -1 if there were too few reads
     * @param commits committed transactions
     * @param failures calls that ended with an exception, by reason
     * @param allowed stale reads that the cache's consistency level permits
     * @param part the cache's part of a transaction's latency
     * @param fromReplica reads that loaded their row from a database replica; they are checked like all others
     * @param excused stale reads from a database replica that do not count as violations: the process could reach only the replica,
     *     and its {@code SOON_EQUAL} cache counted the read as a replica read
     * @param nearHits reads served by a near cache
     * @param refreshes values that were reloaded before they expired
     * @param refused transactions that failed after writers were {@linkplain DatabaseOutage#dueNanos expected} to have recovered from a
     *     database fault
     */
    public record Figures(
            long reads,
            double hits,
            double calmHits,
            long commits,
            Map<String, Long> failures,
            long allowed,
            Part part,
            long fromReplica,
            long excused,
            long nearHits,
            long refreshes,
            long refused) {

        public Figures {
            failures = Map.copyOf(failures);
        }

        /** Calls that ended with an exception. */
        public long failed() {
            return failures.values().stream().mapToLong(Long::longValue).sum();
        }
    }

    /**
     * The latency that a cache added to transactions, in nanoseconds: its work before and after the commit. This excludes the commit
     * itself, and waits for locks on the application's rows.
     *
     * @param median the median outside of faults; -1 if there was no such transaction
     * @param p99 the 99th percentile, likewise
     * @param longest the maximum over the whole drill
     */
    public record Part(long median, long p99, long longest) {}

    public CacheResult {
        settings = List.copyOf(settings);
        findings = List.copyOf(findings);
    }

    /** The number of violations of the cache's promise. */
    public long violations() {
        return findings.stream().mapToLong(finding -> finding.found().size()).sum();
    }
}
