package dev.lockstep.drill.internal.database;

import dev.lockstep.drill.CacheResult;
import dev.lockstep.drill.DatabaseFault;
import dev.lockstep.drill.DatabaseOutage;
import dev.lockstep.drill.Disagreement.Finding;
import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.PodFault;
import dev.lockstep.drill.Throughput;
import dev.lockstep.drill.Verdict;
import dev.lockstep.drill.internal.database.CacheHistory.Part;
import dev.lockstep.drill.internal.database.CacheHistory.Sample;
import dev.lockstep.drill.internal.database.CachedSubject.Promise;
import dev.lockstep.drill.internal.report.CallBuckets;
import dev.lockstep.drill.internal.report.CallBuckets.Series;
import dev.lockstep.drill.internal.report.Words;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Turns the history of a cache into a verdict and figures. A pure function. */
final class CacheJudge {
    /** If more than one in this many calls fails, the cache may have kept its promise by refusing calls. */
    private static final int SERVED_PER_FAILED = 100;

    /** A cache with a lower hit rate may keep its promise by caching nothing. */
    private static final double LEAST_HITS = 0.2;

    /** The number of reads during the shortest fault, which lasts a tenth of a second. */
    private static final int READS_PER_FAULT = 20;

    /** Fewer reads give no meaningful hit rate. */
    private static final int FEWEST_READS = 100;

    /**
     * The faults and failovers under which a cache ran, and what the drill saw of it from outside.
     *
     * @param calmNanos when the last fault was over
     * @param failovers how often another node became primary
     * @param problem why a fault could not be injected, or the servers did not recover; null if all went well
     * @param outages the faults of the database
     * @param olderPod the pod in which the cache is of an older release, as in {@link ReplicaExcuse}
     * @param goneWriters how many of its writers did not {@linkplain Comeback come back}
     */
    record Conditions(
            List<FaultWindow> faults,
            long calmNanos,
            long lengthNanos,
            int failovers,
            @Nullable String problem,
            List<DatabaseOutage> outages,
            List<PodFault> podFaults,
            int olderPod,
            int goneWriters) {

        /** Whether a call may fail then, as it would without a cache. */
        boolean isOutage(long moment) {
            return outages.stream().anyMatch(outage -> outage.fromNanos() <= moment && moment <= outage.dueNanos())
                    || podFaults.stream()
                            .anyMatch(fault -> fault.kind() == DatabaseFault.CUT_POD_DATABASE
                                    && fault.fromNanos() <= moment
                                    && moment <= fault.healedNanos());
        }

        boolean isCalm(long from) {
            return from >= calmNanos;
        }
    }

    private CacheJudge() {}

    static CacheResult judge(CachedSubject subject, CacheHistory history, Conditions conditions) {
        ReplicaExcuse excuse = new ReplicaExcuse(conditions.olderPod(), conditions.podFaults());
        List<Finding> findings = CacheChecker.check(history, subject.promise(), excuse);
        List<Finding> unexcused = CacheChecker.check(history, subject.promise(), ReplicaExcuse.NONE);
        List<Finding> strict = CacheChecker.check(history, Promise.SINCE_COMMIT, ReplicaExcuse.NONE);
        long allowed =
                (long) strict.get(0).found().size() - unexcused.get(0).found().size();
        CacheResult.Figures figures = figures(history, conditions, allowed, count(unexcused) - count(findings));
        return new CacheResult(
                subject.name(),
                subject.isControl(),
                subject.settings(),
                verdict(history, findings, figures, conditions),
                findings,
                figures,
                throughput(history, findings, conditions.lengthNanos()));
    }

    private static long count(List<Finding> findings) {
        return findings.stream().mapToLong(finding -> finding.found().size()).sum();
    }

    private static CacheResult.Figures figures(
            CacheHistory history, Conditions conditions, long allowed, long excused) {
        Map<String, Long> failures = new TreeMap<>();
        history.failures().forEach(failure -> failures.merge(failure.what(), 1L, Long::sum));
        long transactions = history.commits().stream()
                .map(commit -> commit.made().writer())
                .distinct()
                .count();
        Caching.Counts counts =
                history.samples().stream().map(Sample::counts).reduce(Caching.Counts.NONE, (before, last) -> last);
        return new CacheResult.Figures(
                history.reads().size(),
                hits(history.samples(), conditions, false),
                hits(history.samples(), conditions, true),
                transactions,
                failures,
                allowed,
                part(history.parts(), conditions),
                history.reads().stream().filter(CacheHistory.Read::fromReplica).count(),
                excused,
                counts.nearHits(),
                counts.refreshes(),
                conditions.outages().stream()
                        .mapToLong(outage -> refusedAfter(outage, history, conditions))
                        .sum());
    }

    private static double hits(List<Sample> samples, Conditions conditions, boolean onlyCalm) {
        long reads = 0;
        long hits = 0;
        for (int i = 1; i < samples.size(); i++) {
            Sample before = samples.get(i - 1);
            Sample now = samples.get(i);
            if (!onlyCalm || conditions.isCalm(before.at())) {
                reads += now.reads() - before.reads();
                hits += now.counts().hits() - before.counts().hits();
            }
        }
        return reads < FEWEST_READS ? -1 : Math.min(1, (double) hits / reads);
    }

    private static CacheResult.Part part(List<Part> parts, Conditions conditions) {
        long[] calm = parts.stream()
                .filter(part -> conditions.isCalm(part.from()))
                .mapToLong(Part::nanos)
                .sorted()
                .toArray();
        long longest = parts.stream().mapToLong(Part::nanos).max().orElse(0);
        return calm.length == 0
                ? new CacheResult.Part(-1, -1, longest)
                : new CacheResult.Part(calm[calm.length / 2], calm[(int) (calm.length * 0.99)], longest);
    }

    private static Verdict verdict(
            CacheHistory history, List<Finding> findings, CacheResult.Figures figures, Conditions conditions) {
        List<String> broken = findings.stream()
                .filter(finding -> !finding.found().isEmpty())
                .map(finding -> finding.what().title() + ": "
                        + Words.number(finding.found().size()) + " of " + Words.number(finding.judged())
                        + " judged")
                .collect(Collectors.toCollection(ArrayList::new));
        if (conditions.goneWriters() > 0) {
            broken.add(Words.count(conditions.goneWriters(), "writer")
                    + " did not come back, while each writer without a cache finished " + Comeback.PATIENCE
                    + " transactions");
        }
        if (!broken.isEmpty()) {
            return new Verdict(Verdict.Kind.INVALID, broken);
        }
        List<String> doubts = new ArrayList<>();
        if (conditions.problem() != null) {
            doubts.add(conditions.problem());
        }
        if (conditions.failovers() == 0) {
            doubts.add("No failover happened, so that nothing could come back that was deleted");
        }
        for (FaultWindow fault : conditions.faults()) {
            long within = history.reads().stream()
                    .filter(read -> read.invoked() < fault.settledNanos() && read.returned() > fault.fromNanos())
                    .count();
            if (within < READS_PER_FAULT) {
                doubts.add("Only " + within + " reads fell into the fault \"" + fault.text() + "\"; " + READS_PER_FAULT
                        + " are needed");
            }
        }
        if (figures.commits() == 0) {
            doubts.add("Nothing was committed");
        }
        long failed = history.failures().stream()
                .filter(failure -> !conditions.isOutage(failure.at()))
                .count();
        long calls = history.reads().size() + figures.commits() + failed;
        if (failed * SERVED_PER_FAILED > calls) {
            doubts.add(Words.number(failed) + " of " + Words.number(calls)
                    + " calls failed: it may have kept its promise by refusing");
        }
        if (figures.hits() >= 0 && figures.hits() < LEAST_HITS) {
            doubts.add("Redis answered only " + Words.percent(figures.hits())
                    + " of the reads: it may have kept its promise by asking the database");
        }
        int unread = Items.COUNT - history.rest().size();
        if (unread > 0) {
            doubts.add(unread + " rows could not be read at the end");
        }
        return new Verdict(doubts.isEmpty() ? Verdict.Kind.VALID : Verdict.Kind.UNKNOWN, doubts);
    }

    private static long refusedAfter(DatabaseOutage outage, CacheHistory history, Conditions conditions) {
        long next = conditions.outages().stream()
                .mapToLong(DatabaseOutage::fromNanos)
                .filter(from -> from > outage.fromNanos())
                .min()
                .orElse(conditions.lengthNanos());
        return history.failures().stream()
                .filter(failure -> !failure.isRead() && outage.dueNanos() < failure.at() && failure.at() < next)
                .count();
    }

    private static Throughput throughput(CacheHistory history, List<Finding> findings, long lengthNanos) {
        CallBuckets buckets = new CallBuckets(lengthNanos);
        history.reads().forEach(read -> buckets.count(Series.READS, read.returned()));
        history.commits().stream()
                .filter(commit -> commit.ended() != CacheHistory.NEVER)
                .forEach(commit -> buckets.count(Series.WRITES, commit.ended()));
        history.failures().forEach(failure -> buckets.count(Series.FAILED, failure.at()));
        for (Finding finding : findings) {
            finding.found().forEach(occurrence -> buckets.count(Series.VIOLATIONS, occurrence.atNanos()));
        }
        return buckets.throughput();
    }
}
