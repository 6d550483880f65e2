package dev.lockstep.drill;

import java.util.List;
import java.util.Map;

/**
 * What a drill found out about one way to keep a cache.
 *
 * @param name such as {@code never older}
 * @param isControl whether the cache runs only for comparison
 * @param settings the cache's settings, one line each
 * @param findings one for each {@link Disagreement}, in their order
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
     * What was measured, whatever the verdict.
     *
     * @param reads rows that were read
     * @param hits the share of those that Redis or a near cache answered, from 0 to 1
     * @param calmHits the same outside of faults; -1 if there were hardly any reads
     * @param commits transactions that were committed
     * @param failures calls that ended with an exception, by their reason
     * @param allowed reads that got an older value than was committed before them, as the promise allows
     * @param part how long the cache held up a transaction
     * @param fromReplica reads whose own load a replica of the database answered; they are judged like all others
     * @param excused old values among those that do not count: an older release returned them, or a cache that is soon equal
     *     counted them while its pod could reach only the replica
     * @param nearHits reads that a near cache answered
     * @param refreshes values that were reloaded before they expired
     * @param refused transactions that failed although writers were {@linkplain DatabaseOutage#dueNanos due} to be back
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

        /** Without excused reads, near hits, refreshes and refusals. */
        public Figures(
                long reads,
                double hits,
                double calmHits,
                long commits,
                Map<String, Long> failures,
                long allowed,
                Part part,
                long fromReplica) {
            this(reads, hits, calmHits, commits, failures, allowed, part, fromReplica, 0, 0, 0, 0);
        }

        /** Without reads from a replica. */
        public Figures(
                long reads,
                double hits,
                double calmHits,
                long commits,
                Map<String, Long> failures,
                long allowed,
                Part part) {
            this(reads, hits, calmHits, commits, failures, allowed, part, 0);
        }

        public Figures {
            failures = Map.copyOf(failures);
        }

        /** Calls that ended with an exception. */
        public long failed() {
            return failures.values().stream().mapToLong(Long::longValue).sum();
        }
    }

    /**
     * How long a cache held up transactions, in nanoseconds: its work before and after the commit. This excludes the commit itself,
     * and waits for locks on the application's rows.
     *
     * @param median outside of faults, as {@code p99}; -1 if there was none
     * @param longest at any time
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
