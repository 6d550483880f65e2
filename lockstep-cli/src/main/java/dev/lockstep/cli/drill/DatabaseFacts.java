package dev.lockstep.cli.drill;

import dev.lockstep.drill.CacheResult;
import dev.lockstep.drill.DatabaseOutage;
import dev.lockstep.drill.DatabaseResult;
import dev.lockstep.drill.Disagreement;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * The JSON result of a database drill. Times of faults count from the first call.
 *
 * @param verdict of Lockstep's caches together: VALID, INVALID or UNKNOWN
 * @param reasons why the verdict is not VALID
 * @param command the command line that repeats the drill
 * @param load a description of each cache's load
 * @param caches Lockstep's caches, and then the conventional ones that run for comparison
 */
record DatabaseFacts(
        int schemaVersion,
        String verdict,
        List<String> reasons,
        String command,
        String report,
        String topology,
        long seed,
        long lengthMillis,
        int failovers,
        List<String> servers,
        List<String> load,
        List<DrillFacts.FaultFacts> faults,
        List<CacheFacts> caches,
        List<OutageFacts> databaseFaults,
        List<PodFacts> podFaults) {

    /** A fault injected into one application process (pod). */
    record PodFacts(String kind, int pod, long fromMillis, long healedMillis) {}

    /**
     * One database fault, and how soon writers recovered from it. A time is -1 if the drill ended before it.
     *
     * @param alone false if another fault postponed the recovery deadline
     * @param healedMillis when the fault was removed
     * @param backWithoutCacheMillis when a writer that uses no cache recovered, as a baseline
     * @param dueMillis the recovery deadline: when the writers of Lockstep's caches should have recovered on an idle machine
     * @param backMillis when the writers recovered, by cache name
     */
    record OutageFacts(
            String kind,
            boolean alone,
            long fromMillis,
            long healedMillis,
            long backWithoutCacheMillis,
            long dueMillis,
            Map<String, Long> backMillis) {}

    /**
     * The result of one cache.
     *
     * @param control whether the cache runs only for comparison
     * @param disagreements violations of its consistency guarantee, by kind
     * @param oldReadsAllowed stale reads that its guarantee allows
     * @param hits the hit ratio, from 0 to 1
     * @param calmHits the hit ratio while no fault was active; -1 if there was no such time
     * @param partMedianMicros the median latency that the cache added to a transaction while no fault was active; -1 if there was no such
     *     time
     * @param readsFromReplica misses that were loaded from a database replica
     * @param oldReadsExcused reads from a replica that were stale, but do not count as violations
     * @param nearHits hits in the in-process cache
     * @param transactionsRefused transactions that failed after the recovery deadline of a fault
     */
    record CacheFacts(
            String name,
            boolean control,
            String verdict,
            List<String> reasons,
            Map<String, Integer> disagreements,
            long oldReadsAllowed,
            long reads,
            double hits,
            double calmHits,
            long commits,
            Map<String, Long> failures,
            long partMedianMicros,
            long partP99Micros,
            long partLongestMicros,
            long readsFromReplica,
            long oldReadsExcused,
            long nearHits,
            long refreshes,
            long transactionsRefused) {}

    static DatabaseFacts of(DatabaseResult result, Path report) {
        return new DatabaseFacts(
                1,
                result.verdict().kind().name(),
                result.verdict().reasons(),
                result.settings().command(),
                report.toString(),
                result.settings().topology().id(),
                result.settings().seed(),
                result.lengthNanos() / 1_000_000,
                result.failovers(),
                result.servers(),
                result.load(),
                result.faults().stream().map(DrillFacts::fault).toList(),
                result.caches().stream().map(DatabaseFacts::cache).toList(),
                result.outages().stream().map(DatabaseFacts::outage).toList(),
                result.podFaults().stream()
                        .map(fault -> new PodFacts(
                                fault.kind().id(), fault.pod(), millis(fault.fromNanos()), millis(fault.healedNanos())))
                        .toList());
    }

    private static OutageFacts outage(DatabaseOutage outage) {
        Map<String, Long> recoveredMillis = new LinkedHashMap<>();
        outage.backNanos().forEach((cache, nanos) -> recoveredMillis.put(cache, millis(nanos)));
        return new OutageFacts(
                outage.kind().id(),
                outage.isAlone(),
                millis(outage.fromNanos()),
                millis(outage.healedNanos()),
                millis(outage.withoutCacheNanos()),
                millis(outage.dueNanos()),
                recoveredMillis);
    }

    private static long millis(long nanos) {
        return nanos == DatabaseOutage.NEVER ? -1 : nanos / 1_000_000;
    }

    private static CacheFacts cache(CacheResult cache) {
        Map<String, Integer> disagreements = new LinkedHashMap<>();
        cache.findings()
                .forEach(finding -> disagreements.put(
                        jsonKey(finding.what()), finding.found().size()));
        CacheResult.Figures figures = cache.figures();
        return new CacheFacts(
                cache.name(),
                cache.isControl(),
                cache.verdict().kind().name(),
                cache.verdict().reasons(),
                disagreements,
                figures.allowed(),
                figures.reads(),
                figures.hits(),
                figures.calmHits(),
                figures.commits(),
                figures.failures(),
                micros(figures.part().median()),
                micros(figures.part().p99()),
                micros(figures.part().longest()),
                figures.fromReplica(),
                figures.excused(),
                figures.nearHits(),
                figures.refreshes(),
                figures.refused());
    }

    private static long micros(long nanos) {
        return nanos < 0 ? -1 : nanos / 1_000;
    }

    /** These keys are part of the published JSON format, so they must not follow changes to the titles in reports. */
    private static String jsonKey(Disagreement kind) {
        return switch (kind) {
            case OLD_READ -> "old reads";
            case LEFT_OLD -> "keys left old";
            case NEVER_COMMITTED -> "reads of what was never committed";
        };
    }
}
