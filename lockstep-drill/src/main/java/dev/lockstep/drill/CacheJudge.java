package dev.lockstep.drill;

import dev.lockstep.drill.CacheChecker.Lapse;
import dev.lockstep.drill.CacheHistory.Failure;
import dev.lockstep.drill.CacheHistory.Part;
import dev.lockstep.drill.CacheHistory.Sample;
import dev.lockstep.drill.CachedSubject.Promise;
import dev.lockstep.drill.Disagreement.Finding;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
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

    /** The most that healthy replicas lag, and the time within which a process repeats a notification that a failover lost. */
    private static final long MOMENT = 2_000_000_000;

    /**
     * The faults and failovers under which the caches ran.
     *
     * @param calmNanos when the last fault was over
     * @param changes when another node became primary, or the same node began another history
     * @param problem why a fault could not be injected, or the servers did not recover; null if all went well
     * @param outages the faults of the database
     */
    record Conditions(
            List<FaultWindow> faults,
            long calmNanos,
            long lengthNanos,
            List<PrimaryChange> changes,
            @Nullable String problem,
            List<DatabaseOutage> outages) {

        /** Whether a call may fail then, as it would without a cache. */
        boolean isOutage(long moment) {
            return outages.stream().anyMatch(outage -> outage.fromNanos() <= moment && moment <= outage.dueNanos());
        }

        /** For each change of primary, the period from the start of its fault until shortly after the change. */
        List<Lapse> lapses() {
            return changes.stream()
                    .map(change -> new Lapse(
                            faults.stream()
                                            .filter(fault -> fault.fromNanos() <= change.after()
                                                    && change.after() <= fault.settledNanos())
                                            .mapToLong(FaultWindow::fromNanos)
                                            .min()
                                            .orElse(change.before())
                                    - MOMENT,
                            change.after() + MOMENT))
                    .toList();
        }

        long failovers() {
            return changes.stream()
                    .filter(change -> !change.from().equals(change.to()))
                    .count();
        }

        boolean isCalm(long from) {
            return from >= calmNanos;
        }
    }

    private CacheJudge() {}

    static CacheResult judge(CachedSubject subject, CacheHistory history, Conditions conditions) {
        List<Lapse> lapses = conditions.lapses();
        List<Finding> findings = CacheChecker.check(history, subject.promise(), lapses);
        int old = CacheChecker.check(history, Promise.SINCE_COMMIT, lapses)
                        .get(0)
                        .found()
                        .size()
                - findings.get(0).found().size();
        CacheResult.Figures figures = figures(history, conditions, old);
        return new CacheResult(
                subject.name(),
                subject.isControl(),
                subject.settings(),
                verdict(subject.name(), history, findings, figures, conditions),
                findings,
                figures,
                throughput(history, findings, conditions.lengthNanos()));
    }

    private static CacheResult.Figures figures(CacheHistory history, Conditions conditions, long allowed) {
        Map<String, Long> failures = new TreeMap<>();
        history.failures().forEach(failure -> failures.merge(failure.what(), 1L, Long::sum));
        long transactions = history.commits().stream()
                .map(commit -> commit.made().writer())
                .distinct()
                .count();
        return new CacheResult.Figures(
                history.reads().size(),
                hits(history.samples(), conditions, false),
                hits(history.samples(), conditions, true),
                transactions,
                failures,
                allowed,
                part(history.parts(), conditions),
                history.reads().stream().filter(CacheHistory.Read::fromReplica).count());
    }

    private static double hits(List<Sample> samples, Conditions conditions, boolean onlyCalm) {
        long reads = 0;
        long hits = 0;
        for (int i = 1; i < samples.size(); i++) {
            Sample before = samples.get(i - 1);
            Sample now = samples.get(i);
            if (!onlyCalm || conditions.isCalm(before.at())) {
                reads += now.reads() - before.reads();
                hits += now.hits() - before.hits();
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
            String name,
            CacheHistory history,
            List<Finding> findings,
            CacheResult.Figures figures,
            Conditions conditions) {
        List<String> broken = findings.stream()
                .filter(finding -> !finding.found().isEmpty())
                .map(finding -> finding.what().title() + ": "
                        + VerdictTable.number(finding.found().size()) + " of " + VerdictTable.number(finding.judged())
                        + " judged")
                .collect(Collectors.toCollection(ArrayList::new));
        for (DatabaseOutage outage : conditions.outages()) {
            if (outage.isLate(name)) {
                broken.add(outage.title() + ": writers were back "
                        + outage.after(outage.backNanos().getOrDefault(name, 0L)) + ", expected "
                        + outage.after(outage.dueNanos()) + " at the latest");
            }
            long refused = refusedAfter(outage, history, conditions);
            // A connection that has been idle since the fault may still fail, but only once.
            if (refused > DatabaseWorkload.PROCESSES * DatabaseWorkload.CONNECTIONS) {
                broken.add(outage.title() + ": " + refused + " transactions failed after writers had to be back");
            }
        }
        if (!broken.isEmpty()) {
            return new Verdict(Verdict.Kind.INVALID, broken);
        }
        List<String> unseen = new ArrayList<>();
        if (conditions.problem() != null) {
            unseen.add(conditions.problem());
        }
        if (conditions.failovers() == 0) {
            unseen.add("No failover happened, so that nothing could come back that was deleted");
        }
        for (FaultWindow fault : conditions.faults()) {
            long within = history.reads().stream()
                    .filter(read -> read.invoked() < fault.settledNanos() && read.returned() > fault.fromNanos())
                    .count();
            if (within < READS_PER_FAULT) {
                unseen.add("Only " + within + " reads fell into the fault \"" + fault.text() + "\"; " + READS_PER_FAULT
                        + " are needed");
            }
        }
        for (DatabaseOutage outage : conditions.outages()) {
            if (outage.dueNanos() == DatabaseOutage.NEVER) {
                unseen.add("The writers without a cache were not back in time to compare: " + outage.title());
            }
        }
        if (figures.commits() == 0) {
            unseen.add("Nothing was committed");
        }
        long failed = history.failures().stream()
                .filter(failure -> !conditions.isOutage(failure.at()))
                .count();
        long calls = history.reads().size() + figures.commits() + failed;
        if (failed * SERVED_PER_FAILED > calls) {
            unseen.add(VerdictTable.number(failed) + " of " + VerdictTable.number(calls)
                    + " calls failed: it may have kept its promise by refusing");
        }
        if (figures.hits() >= 0 && figures.hits() < LEAST_HITS) {
            unseen.add("Redis answered only " + DatabaseResult.percent(figures.hits())
                    + " of the reads: it may have kept its promise by asking the database");
        }
        int unread = Items.COUNT - history.rest().size();
        if (unread > 0) {
            unseen.add(unread + " rows could not be read at the end");
        }
        return new Verdict(unseen.isEmpty() ? Verdict.Kind.VALID : Verdict.Kind.UNKNOWN, unseen);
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
        int buckets = (int) (lengthNanos / Measurement.BUCKET_NANOS) + 1;
        Integer[][] counts = new Integer[4][buckets];
        for (Integer[] row : counts) {
            Arrays.fill(row, 0);
        }
        history.reads().forEach(read -> counts[0][bucket(read.returned(), buckets)]++);
        history.commits().stream()
                .filter(commit -> commit.ended() != CacheHistory.NEVER)
                .forEach(commit -> counts[1][bucket(commit.ended(), buckets)]++);
        for (Failure failure : history.failures()) {
            counts[2][bucket(failure.at(), buckets)]++;
        }
        findings.forEach(finding ->
                finding.found().forEach(occurrence -> counts[3][bucket(occurrence.atNanos(), buckets)]++));
        return new Throughput(
                Measurement.BUCKET_NANOS,
                List.of(counts[0]),
                List.of(counts[1]),
                List.of(counts[2]),
                List.of(counts[3]),
                Collections.nCopies(buckets, 0));
    }

    private static int bucket(long nanos, int buckets) {
        return (int) Math.max(0, Math.min(buckets - 1, nanos / Measurement.BUCKET_NANOS));
    }
}
