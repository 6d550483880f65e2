package dev.lockstep.drill.internal.database;

import dev.lockstep.drill.CacheResult;
import dev.lockstep.drill.DatabaseFault;
import dev.lockstep.drill.DatabaseOutage;
import dev.lockstep.drill.Disagreement.Finding;
import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.PodFault;
import dev.lockstep.drill.Throughput;
import dev.lockstep.drill.Verdict;
import dev.lockstep.drill.internal.database.CacheHistory.CommitOverhead;
import dev.lockstep.drill.internal.database.CacheHistory.Sample;
import dev.lockstep.drill.internal.database.CacheUnderTest.Promise;
import dev.lockstep.drill.internal.report.CallBuckets;
import dev.lockstep.drill.internal.report.CallBuckets.Series;
import dev.lockstep.drill.internal.report.Formats;
import dev.lockstep.topology.internal.Plural;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Derives the verdict and the statistics of one database cache from the reads and commits that a drill has recorded. The verdict is INVALID
 * if the cache broke its <em>promise</em> or a writer thread never recovered, UNKNOWN if there is too little evidence, and VALID otherwise.
 * A pure function.
 */
final class CacheJudge {
    /** If more than one in this many calls fails, the cache may have kept its promise by refusing calls. */
    private static final int MIN_CALLS_PER_FAILURE = 100;

    /** A cache with a lower hit rate may keep its promise by caching nothing. */
    private static final double MIN_HIT_RATIO = 0.2;

    /** The number of reads during the shortest fault, which lasts a tenth of a second. */
    private static final int MIN_READS_PER_FAULT = 20;

    /** Fewer reads give no meaningful hit rate. */
    private static final int MIN_READS_FOR_HIT_RATIO = 100;

    /**
     * The conditions under which a cache ran.
     *
     * @param faultsEndNanos when the last fault was over
     * @param failovers how often another node became primary
     * @param inconclusiveReason why a fault could not be injected, or the servers did not recover; null if all went well
     * @param outages the database faults
     * @param stuckWriters how many of the cache's writer threads never recovered
     */
    record Conditions(
            List<FaultWindow> faults,
            long faultsEndNanos,
            long lengthNanos,
            int failovers,
            @Nullable String inconclusiveReason,
            List<DatabaseOutage> outages,
            List<PodFault> podFaults,

            int stuckWriters) {

        /**
         * Whether the time falls into a database fault, its recovery period, or a pod's disconnection from the database. Calls may fail
         * then even without a cache.
         */
        boolean isOutage(long atNanos) {
            return outages.stream().anyMatch(outage -> outage.fromNanos() <= atNanos && atNanos <= outage.dueNanos())
                    || podFaults.stream()
                            .anyMatch(fault -> fault.kind() == DatabaseFault.CUT_POD_DATABASE
                                    && fault.fromNanos() <= atNanos
                                    && atNanos <= fault.healedNanos());
        }

        boolean isAfterFaults(long fromNanos) {
            return fromNanos >= faultsEndNanos;
        }
    }

    private CacheJudge() {}

    static CacheResult judge(CacheUnderTest cache, CacheHistory history, Conditions conditions) {
        ReplicaReadExemption exemption = new ReplicaReadExemption(conditions.podFaults());
        // Only the first check decides the verdict; the other two serve the statistics. The second also finds the
        // exempt reads. The third requires every commit to be visible at once, so it also finds the stale reads that
        // the promise allows.
        List<Finding> findings = CacheChecker.check(history, cache.promise(), exemption);
        List<Finding> withoutExemptions = CacheChecker.check(history, cache.promise(), ReplicaReadExemption.NONE);
        List<Finding> strict = CacheChecker.check(history, Promise.SINCE_COMMIT, ReplicaReadExemption.NONE);
        // The first finding is that of stale reads.
        long allowedStaleReads = (long) strict.getFirst().found().size()
                - withoutExemptions.getFirst().found().size();
        CacheResult.Figures figures = figures(
                history, conditions, allowedStaleReads, violationCount(withoutExemptions) - violationCount(findings));
        return new CacheResult(
                cache.name(),
                cache.isControl(),
                cache.settings(),
                verdict(history, findings, figures, conditions),
                findings,
                figures,
                throughput(history, findings, conditions.lengthNanos()));
    }

    private static long violationCount(List<Finding> findings) {
        return findings.stream().mapToLong(finding -> finding.found().size()).sum();
    }

    private static CacheResult.Figures figures(
            CacheHistory history, Conditions conditions, long allowedStaleReads, long exemptedReads) {
        Map<String, Long> failures = new TreeMap<>();
        history.failures().forEach(failure -> failures.merge(failure.reason(), 1L, Long::sum));
        long transactions = history.commits().stream()
                .map(commit -> commit.version().writer())
                .distinct()
                .count();
        // Samples are running totals, so take the last sample.
        CacheAdapter.Counts counts =
                history.samples().stream().map(Sample::counts).reduce(CacheAdapter.Counts.NONE, (_, last) -> last);
        return new CacheResult.Figures(
                history.reads().size(),
                hitRatio(history.samples(), conditions, false),
                hitRatio(history.samples(), conditions, true),
                transactions,
                failures,
                allowedStaleReads,
                summarizeOverhead(history.overheads(), conditions),
                history.reads().stream().filter(CacheHistory.Read::fromReplica).count(),
                exemptedReads,
                counts.nearHits(),
                counts.refreshes(),
                conditions.outages().stream()
                        .mapToLong(outage -> countLateWriteFailures(outage, history, conditions))
                        .sum());
    }

    /** The hit ratio from 0 to 1; -1 if there were too few reads. */
    private static double hitRatio(List<Sample> samples, Conditions conditions, boolean onlyAfterFaults) {
        long reads = 0;
        long hits = 0;
        for (int i = 1; i < samples.size(); i++) {
            Sample before = samples.get(i - 1);
            Sample current = samples.get(i);
            if (!onlyAfterFaults || conditions.isAfterFaults(before.atNanos())) {
                reads += current.reads() - before.reads();
                hits += current.counts().hits() - before.counts().hits();
            }
        }
        return reads < MIN_READS_FOR_HIT_RATIO ? -1 : Math.min(1, (double) hits / reads);
    }

    /** The latency that the cache added to transactions: the median and p99 after the faults (-1 without data), and the overall maximum. */
    private static CacheResult.Part summarizeOverhead(List<CommitOverhead> overheads, Conditions conditions) {
        long[] afterFaultsNanos = overheads.stream()
                .filter(overhead -> conditions.isAfterFaults(overhead.fromNanos()))
                .mapToLong(CommitOverhead::nanos)
                .sorted()
                .toArray();
        long maxNanos =
                overheads.stream().mapToLong(CommitOverhead::nanos).max().orElse(0);
        return afterFaultsNanos.length == 0
                ? new CacheResult.Part(-1, -1, maxNanos)
                : new CacheResult.Part(
                        afterFaultsNanos[afterFaultsNanos.length / 2],
                        afterFaultsNanos[(int) (afterFaultsNanos.length * 0.99)],
                        maxNanos);
    }

    private static Verdict verdict(
            CacheHistory history, List<Finding> findings, CacheResult.Figures figures, Conditions conditions) {
        List<String> invalidReasons = findings.stream()
                .filter(finding -> !finding.found().isEmpty())
                .map(finding -> finding.what().title() + ": "
                        + Formats.number(finding.found().size()) + " of " + Formats.number(finding.judged())
                        + " checked")
                .collect(Collectors.toCollection(ArrayList::new));
        if (conditions.stuckWriters() > 0) {
            invalidReasons.add(Plural.of(conditions.stuckWriters(), "writer")
                    + " did not recover from a fault, while every baseline writer (without a cache) recovered and"
                    + " completed " + WriterRecovery.TIMEOUT_TRANSACTIONS + " transactions");
        }
        if (!invalidReasons.isEmpty()) {
            return new Verdict(Verdict.Kind.INVALID, invalidReasons);
        }
        List<String> inconclusiveReasons = new ArrayList<>();
        if (conditions.inconclusiveReason() != null) {
            inconclusiveReasons.add(conditions.inconclusiveReason());
        }
        if (conditions.failovers() == 0) {
            inconclusiveReasons.add("No failover occurred, so the drill could not check whether invalidated cache"
                    + " entries reappear after one");
        }
        for (FaultWindow fault : conditions.faults()) {
            long readsDuringFault = history.reads().stream()
                    .filter(read ->
                            read.invokedNanos() < fault.settledNanos() && read.returnedNanos() > fault.fromNanos())
                    .count();
            if (readsDuringFault < MIN_READS_PER_FAULT) {
                inconclusiveReasons.add("Too few reads during the fault \"" + fault.text() + "\" (" + readsDuringFault
                        + " of the required " + MIN_READS_PER_FAULT + ")");
            }
        }
        if (figures.commits() == 0) {
            inconclusiveReasons.add("No transaction was committed, so stale reads could not be checked");
        }
        long failed = history.failures().stream()
                .filter(failure -> !conditions.isOutage(failure.atNanos()))
                .count();
        long calls = history.reads().size() + figures.commits() + failed;
        if (failed * MIN_CALLS_PER_FAILURE > calls) {
            inconclusiveReasons.add(Formats.number(failed) + " of " + Formats.number(calls)
                    + " calls failed, too many to check reliably for stale reads");
        }
        if (figures.hits() >= 0 && figures.hits() < MIN_HIT_RATIO) {
            inconclusiveReasons.add("Redis served only " + Formats.percent(figures.hits())
                    + " of the reads, too few to check reliably for stale reads");
        }
        int unread = ItemTable.ROW_COUNT - history.finalStates().size();
        if (unread > 0) {
            inconclusiveReasons.add(Plural.of(unread, "row") + " could not be read for the final check");
        }
        return new Verdict(
                inconclusiveReasons.isEmpty() ? Verdict.Kind.VALID : Verdict.Kind.UNKNOWN, inconclusiveReasons);
    }

    /**
     * Counts the writes that failed after writers should have recovered from this database fault ({@code dueNanos}), and before the next
     * database fault.
     */
    private static long countLateWriteFailures(DatabaseOutage outage, CacheHistory history, Conditions conditions) {
        long nextOutageNanos = conditions.outages().stream()
                .mapToLong(DatabaseOutage::fromNanos)
                .filter(fromNanos -> fromNanos > outage.fromNanos())
                .min()
                .orElse(conditions.lengthNanos());
        return history.failures().stream()
                .filter(failure -> !failure.isRead()
                        && outage.dueNanos() < failure.atNanos()
                        && failure.atNanos() < nextOutageNanos)
                .count();
    }

    private static Throughput throughput(CacheHistory history, List<Finding> findings, long lengthNanos) {
        CallBuckets buckets = new CallBuckets(lengthNanos);
        history.reads().forEach(read -> buckets.increment(Series.READS, read.returnedNanos()));
        history.commits().stream()
                .filter(commit -> commit.endedNanos() != CacheHistory.NEVER)
                .forEach(commit -> buckets.increment(Series.WRITES, commit.endedNanos()));
        history.failures().forEach(failure -> buckets.increment(Series.FAILED, failure.atNanos()));
        for (Finding finding : findings) {
            finding.found().forEach(occurrence -> buckets.increment(Series.VIOLATIONS, occurrence.atNanos()));
        }
        return buckets.throughput();
    }
}
