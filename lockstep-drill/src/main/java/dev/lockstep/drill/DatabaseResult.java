package dev.lockstep.drill;

import dev.lockstep.drill.internal.database.DatabaseFaultTable;
import dev.lockstep.drill.internal.report.Formats;
import dev.lockstep.drill.internal.report.ResultTable;
import dev.lockstep.topology.internal.Plural;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * The result of one database drill. {@link DatabaseReport} renders it.
 *
 * @param lengthNanos the time from the first call to the last
 * @param servers the servers and their non-default settings, one line each
 * @param load the lines that describe the workload
 * @param failovers how often another node became primary
 * @param faults the Redis faults
 * @param caches Lockstep's caches, and then the controls (conventional caches that run for comparison)
 * @param outages the database faults
 * @param podFaults the faults of a single pod
 */
public record DatabaseResult(
        DatabaseDrillSettings settings,
        long lengthNanos,
        List<String> servers,
        List<String> load,
        int failovers,
        List<FaultWindow> faults,
        List<NodeLane> nodes,
        List<CacheResult> caches,
        List<DatabaseOutage> outages,
        List<PodFault> podFaults) {

    /** A database fault makes calls fail for many reasons; only the HTML report lists them all. */
    private static final int MAX_FAILURES_SHOWN = 3;

    /** The limit per kind of disagreement. The text includes evidence because a log often outlives the HTML report. */
    private static final int MAX_EVIDENCE_SHOWN = 5;

    public DatabaseResult {
        servers = List.copyOf(servers);
        load = List.copyOf(load);
        faults = List.copyOf(faults);
        nodes = List.copyOf(nodes);
        caches = List.copyOf(caches);
        outages = List.copyOf(outages);
        podFaults = List.copyOf(podFaults);
    }

    private List<CacheResult> lockstepCaches() {
        return caches.stream().filter(cache -> !cache.isControl()).toList();
    }

    /** The worst verdict of Lockstep's caches, with the reasons of each. */
    public Verdict verdict() {
        List<CacheResult> cachesUnderTest = lockstepCaches();
        for (Verdict.Kind kind : List.of(Verdict.Kind.INVALID, Verdict.Kind.UNKNOWN)) {
            List<String> reasons = new ArrayList<>();
            for (CacheResult cache : cachesUnderTest) {
                if (cache.verdict().kind() == kind) {
                    cache.verdict().reasons().forEach(reason -> reasons.add(cache.name() + ": " + reason));
                }
            }
            if (!reasons.isEmpty()) {
                return new Verdict(kind, reasons);
            }
        }
        return new Verdict(Verdict.Kind.VALID, List.of());
    }

    /** The result in one sentence. */
    public String headline() {
        long reads = lockstepCaches().stream()
                .mapToLong(cache -> cache.figures().reads())
                .sum();
        String summary = Formats.number(reads) + " reads across " + Plural.of(faults.size(), "fault") + " and "
                + Plural.of(failovers, "failover");
        Verdict verdict = verdict();
        return switch (verdict.kind()) {
            case VALID -> "Lockstep's caches met their consistency guarantees: " + summary + "." + describeRecovery();
            case INVALID ->
                "Lockstep's caches violated their consistency guarantees in a drill with " + summary + " ("
                        + String.join("; ", verdict.reasons()) + ").";
            case UNKNOWN -> "The drill is inconclusive: " + verdict.reasons().getFirst() + ".";
        };
    }

    /**
     * The headline's sentence on recovery: the number of database faults, and after how many of them some writers missed their recovery
     * deadline.
     */
    private String describeRecovery() {
        long lateRecoveries = outages.stream()
                .filter(outage -> outage.backNanos().keySet().stream().anyMatch(outage::isLate))
                .count();
        return outages.isEmpty()
                ? ""
                : " Writers recovered from " + Plural.of(outages.size(), "database fault")
                        + (lateRecoveries == 0 ? "." : "; recovery was slow after " + lateRecoveries + " of them.");
    }

    /**
     * Formats how much later, at most, the cache's writers recovered from a database fault than writers without a cache. A fault that
     * overlapped another fault counts only if the writers missed their recovery deadline. Returns a dash if no fault counts.
     */
    private String formatMaxRecoveryDelay(CacheResult cache) {
        long maxDelayNanos = -1;
        for (DatabaseOutage outage : outages) {
            Long recoveredNanos = outage.backNanos().get(cache.name());
            if (recoveredNanos != null && (outage.isAlone() || outage.isLate(cache.name()))) {
                if (recoveredNanos == DatabaseOutage.NEVER) {
                    return "not recovered";
                }
                maxDelayNanos = Math.max(maxDelayNanos, Math.max(0, recoveredNanos - outage.withoutCacheNanos()));
            }
        }
        return maxDelayNanos < 0 ? "-" : Formats.millis(maxDelayNanos);
    }

    /** The result of each control, in one sentence. */
    public String controls() {
        return caches.stream()
                .filter(CacheResult::isControl)
                .map(cache -> cache.name() + ": " + describeViolations(cache) + ".")
                .collect(Collectors.joining(" "));
    }

    private static String describeViolations(CacheResult cache) {
        String summary = Arrays.stream(Disagreement.values())
                .filter(kind -> violationCount(cache, kind) > 0)
                .map(kind -> kind.formatCount(violationCount(cache, kind)))
                .collect(Collectors.joining(", "));
        return summary.isEmpty() ? "no stale data" : summary;
    }

    /** Builds the result table, with a column per cache. */
    ResultTable<CacheResult> table() {
        ResultTable<CacheResult> table = new ResultTable<>(caches, CacheResult::name, CacheResult::verdict);
        for (Disagreement kind : Disagreement.values()) {
            table.addFinding(
                    kind.title(),
                    kind.meaning(),
                    cache -> Formats.number(violationCount(cache, kind)),
                    cache -> violationCount(cache, kind) > 0);
        }
        table.addStatistic(
                "extra writer recovery time vs. no cache",
                "Worst-case extra time that writers took to recover from a database fault, compared with writers"
                        + " that use no cache. The target is 2 s on an idle machine; missing it does not affect the"
                        + " verdict. A writer has recovered once it has completed two transactions and no longer stalls."
                        + " Recovery from overlapping faults is included only if it took longer than the target.",
                this::formatMaxRecoveryDelay);
        table.addCount(
                "  transactions still failing after 2 s",
                "Transactions that failed after the 2 s recovery period. Does not affect the verdict.",
                cache -> cache.figures().refused());
        table.addCount(
                "permitted stale reads",
                "Stale reads that the cache's guarantee allows, so they are not violations. A stale read"
                        + " is allowed while the invalidation is still pending, within the configured maximum"
                        + " staleness, or just after a failover has lost the invalidation.",
                cache -> cache.figures().allowed());
        table.addCount("reads", cache -> cache.figures().reads());
        table.addStatistic(
                "  from Redis", cache -> Formats.percent(cache.figures().hits()));
        table.addStatistic(
                "  from Redis, without faults",
                cache -> Formats.percent(cache.figures().calmHits()));
        table.addCount("  from a near cache", cache -> cache.figures().nearHits());
        table.addCount(
                "  from a database replica",
                "After a cache miss, the value was read from a database replica. These reads are checked like all"
                        + " others.",
                cache -> cache.figures().fromReplica());
        table.addCount(
                "    stale, but exempt",
                "Stale reads from a database replica that are not violations: an eventually consistent cache"
                        + " (\"soon equal\") could not reach the database primary.",
                cache -> cache.figures().excused());
        table.addCount(
                "values refreshed before expiry", cache -> cache.figures().refreshes());
        table.addCount("transactions committed", cache -> cache.figures().commits());
        table.addCount("failed calls", cache -> cache.figures().failed());
        table.addStatistic(
                "cache overhead per commit, median",
                "Time spent in the cache before and after a commit, excluding waits for the application's row locks.",
                cache -> formatMillis(cache.figures().part().median()));
        table.addStatistic(
                "  p99 without faults",
                cache -> formatMillis(cache.figures().part().p99()));
        table.addStatistic("  max", cache -> formatMillis(cache.figures().part().longest()));
        return table;
    }

    static long violationCount(CacheResult cache, Disagreement kind) {
        return cache.findings().stream()
                .filter(finding -> finding.what() == kind)
                .mapToLong(finding -> finding.found().size())
                .sum();
    }

    private static String formatMillis(long nanos) {
        return nanos < 0 ? "-" : String.format(Locale.ROOT, "%,.1f ms", nanos / 1e6);
    }

    /** The table and the reasons of each verdict as text of a fixed width. */
    public String text() {
        StringBuilder text = new StringBuilder(table().text());
        outageLines().forEach(line -> text.append("  " + line + "\n"));
        podFaultLines().forEach(line -> text.append("  " + line + "\n"));
        for (CacheResult cache : caches) {
            cache.verdict().reasons().forEach(reason -> text.append("  " + cache.name() + ": " + reason + "\n"));
            if (!cache.isControl()) {
                cache.findings().stream()
                        .flatMap(finding -> finding.found().stream().limit(MAX_EVIDENCE_SHOWN))
                        .forEach(occurrence -> text.append("    " + occurrence.evidence() + "\n"));
            }
            failureLines(cache.figures().failures()).stream()
                    .limit(MAX_FAILURES_SHOWN)
                    .forEach(line -> text.append("  " + cache.name() + ", failed: " + line + "\n"));
        }
        return text.toString();
    }

    /** Failures by their reason, the most frequent first. */
    static List<String> failureLines(Map<String, Long> failures) {
        return failures.entrySet().stream()
                .sorted(Map.Entry.<String, Long>comparingByValue().reversed().thenComparing(Map.Entry.comparingByKey()))
                .map(failure -> Formats.number(failure.getValue()) + " × " + failure.getKey())
                .toList();
    }

    /** One sentence for each fault of the database, with all its times. */
    List<String> outageLines() {
        return outages.stream().map(DatabaseResult::describeOutage).toList();
    }

    private static String describeOutage(DatabaseOutage outage) {
        StringBuilder text = new StringBuilder(DatabaseFaultTable.description(outage.kind()) + " at "
                + Formats.timestamp(outage.fromNanos())
                + (outage.isAlone() ? "" : ", overlapping another fault") + ". Writer recovery time: "
                + formatRecoveryTime(outage, outage.withoutCacheNanos()) + " without a cache");
        outage.backNanos()
                .forEach((cache, recoveredNanos) ->
                        text.append(", " + formatRecoveryTime(outage, recoveredNanos) + " with \"" + cache + "\""));
        return text.toString();
    }

    private static String formatRecoveryTime(DatabaseOutage outage, long recoveredNanos) {
        return recoveredNanos == DatabaseOutage.NEVER
                ? "no recovery"
                : Formats.millis(recoveredNanos - outage.healedNanos());
    }

    /** One sentence for each fault of a pod. */
    List<String> podFaultLines() {
        return podFaults.stream()
                .map(fault -> "application process " + fault.pod() + ": " + DatabaseFaultTable.description(fault.kind())
                        + " from " + Formats.timestamp(fault.fromNanos()) + " to "
                        + Formats.timestamp(fault.healedNanos()))
                .toList();
    }
}
