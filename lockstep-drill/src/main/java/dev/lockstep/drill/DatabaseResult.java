package dev.lockstep.drill;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * What happened in one drill of caches beside a database, as data. {@link DatabaseReport} shows it.
 *
 * @param lengthNanos from the first call to the last
 * @param servers the servers and their settings that are not defaults, one line each
 * @param load a description of the caches' load, one line each
 * @param failovers how often another node became primary
 * @param caches Lockstep's caches, and then the controls
 * @param outages the faults of the database; {@code faults} has those of Redis
 * @param podFaults the faults that struck one pod alone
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

    /** The title of the row that shows {@link CacheResult.Figures#allowed}. */
    static final String ALLOWED = "old reads that are allowed";

    /** Each fault of the database fails calls in many ways; the report has them all. */
    private static final int FAILURES_SHOWN = 3;

    /** For each kind of disagreement. A log often outlives the report. */
    private static final int EVIDENCE_SHOWN = 5;

    static final String FROM_REPLICA = "  from a replica of the database";
    static final String EXCUSED = "    old, and excused";
    static final String REFUSED = "  transactions refused after that";
    static final String BACK = "writers back later than without a cache";

    /** The title of the rows that {@link CacheResult.Part} fills. */
    static final String PART = "the cache's part of a commit, median";

    public DatabaseResult {
        servers = List.copyOf(servers);
        load = List.copyOf(load);
        faults = List.copyOf(faults);
        nodes = List.copyOf(nodes);
        caches = List.copyOf(caches);
        outages = List.copyOf(outages);
        podFaults = List.copyOf(podFaults);
    }

    /** Without faults of pods. */
    public DatabaseResult(
            DatabaseDrillSettings settings,
            long lengthNanos,
            List<String> servers,
            List<String> load,
            int failovers,
            List<FaultWindow> faults,
            List<NodeLane> nodes,
            List<CacheResult> caches,
            List<DatabaseOutage> outages) {
        this(settings, lengthNanos, servers, load, failovers, faults, nodes, caches, outages, List.of());
    }

    /** Without faults of the database. */
    public DatabaseResult(
            DatabaseDrillSettings settings,
            long lengthNanos,
            List<String> servers,
            List<String> load,
            int failovers,
            List<FaultWindow> faults,
            List<NodeLane> nodes,
            List<CacheResult> caches) {
        this(settings, lengthNanos, servers, load, failovers, faults, nodes, caches, List.of());
    }

    private List<CacheResult> ours() {
        return caches.stream().filter(cache -> !cache.isControl()).toList();
    }

    /** The worst verdict of Lockstep's caches, with the reasons of each. */
    public Verdict verdict() {
        List<CacheResult> ours = ours();
        for (Verdict.Kind kind : List.of(Verdict.Kind.INVALID, Verdict.Kind.UNKNOWN)) {
            List<String> reasons = new ArrayList<>();
            for (CacheResult cache : ours) {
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
        long reads = ours().stream().mapToLong(cache -> cache.figures().reads()).sum();
        String met = VerdictTable.number(reads) + " reads through " + Headline.count(faults.size(), "fault") + " and "
                + Headline.count(failovers, "failover");
        Verdict verdict = verdict();
        return switch (verdict.kind()) {
            case VALID -> "Lockstep's caches agreed with the database as promised: " + met + "." + recovery();
            case INVALID ->
                "Lockstep's caches broke their promise in " + met + ": " + String.join("; ", verdict.reasons()) + ".";
            case UNKNOWN ->
                "The drill did not see enough to say: " + verdict.reasons().get(0) + ".";
        };
    }

    private String recovery() {
        long late = outages.stream()
                .filter(outage -> outage.backNanos().keySet().stream().anyMatch(outage::isLate))
                .count();
        return outages.isEmpty()
                ? ""
                : " Writers came back after " + Headline.count(outages.size(), "fault") + " of the database"
                        + (late == 0 ? "." : ", and were late after " + late + ".");
    }

    /** The longest extra delay of the cache's writers, over the faults that came alone and those after which they were late. */
    private String later(CacheResult cache) {
        long most = -1;
        for (DatabaseOutage outage : outages) {
            Long back = outage.backNanos().get(cache.name());
            if (back != null && (outage.isAlone() || outage.isLate(cache.name()))) {
                if (back == DatabaseOutage.NEVER) {
                    return "not back";
                }
                most = Math.max(most, Math.max(0, back - outage.withoutCacheNanos()));
            }
        }
        return most < 0 ? "-" : VerdictTable.millis(most);
    }

    /** The result of each control, in one sentence. */
    public String controls() {
        return caches.stream()
                .filter(CacheResult::isControl)
                .map(cache -> cache.name() + ": " + met(cache) + ".")
                .collect(Collectors.joining(" "));
    }

    private static String met(CacheResult cache) {
        String met = Arrays.stream(Disagreement.values())
                .filter(what -> found(cache, what) > 0)
                .map(what -> what.counted(found(cache, what)))
                .collect(Collectors.joining(", "));
        return met.isEmpty() ? "nothing old" : met;
    }

    /** The result as rows of a table, the verdicts first: a cell for each cache. */
    public List<VerdictTable.Row> rows() {
        List<VerdictTable.Row> rows = new ArrayList<>();
        rows.add(VerdictTable.verdicts(caches, CacheResult::verdict));
        for (Disagreement what : Disagreement.values()) {
            rows.add(VerdictTable.counts(what.title(), caches, cache -> found(cache, what)));
        }
        rows.add(VerdictTable.row(BACK, caches, this::later, cache -> false));
        rows.add(plain(REFUSED, figures -> VerdictTable.number(figures.refused())));
        rows.add(plain(ALLOWED, figures -> VerdictTable.number(figures.allowed())));
        rows.add(plain("reads", figures -> VerdictTable.number(figures.reads())));
        rows.add(plain("  from Redis", figures -> percent(figures.hits())));
        rows.add(plain("  from Redis, outside of faults", figures -> percent(figures.calmHits())));
        rows.add(plain("  from a near cache", figures -> VerdictTable.number(figures.nearHits())));
        rows.add(plain(FROM_REPLICA, figures -> VerdictTable.number(figures.fromReplica())));
        rows.add(plain(EXCUSED, figures -> VerdictTable.number(figures.excused())));
        rows.add(plain("values refreshed ahead", figures -> VerdictTable.number(figures.refreshes())));
        rows.add(plain("transactions committed", figures -> VerdictTable.number(figures.commits())));
        rows.add(plain("calls failed", figures -> VerdictTable.number(figures.failed())));
        rows.add(plain(PART, figures -> millis(figures.part().median())));
        rows.add(plain(
                "  99% outside of faults", figures -> millis(figures.part().p99())));
        rows.add(plain("  longest", figures -> millis(figures.part().longest())));
        return rows;
    }

    static long found(CacheResult cache, Disagreement what) {
        return cache.findings().stream()
                .filter(finding -> finding.what() == what)
                .mapToLong(finding -> finding.found().size())
                .sum();
    }

    private VerdictTable.Row plain(String title, Function<CacheResult.Figures, String> cell) {
        return VerdictTable.row(title, caches, cache -> cell.apply(cache.figures()), cache -> false);
    }

    /** Formats a share from 0 to 1. A negative share means that there was nothing to count. */
    static String percent(double share) {
        return share < 0 ? "-" : String.format(Locale.ROOT, "%.1f%%", share * 100);
    }

    static String millis(long nanos) {
        return nanos < 0 ? "-" : String.format(Locale.ROOT, "%,.1f ms", nanos / 1e6);
    }

    /** The table and the reasons of each verdict as text of a fixed width. */
    public String text() {
        StringBuilder text = new StringBuilder(
                VerdictTable.text(rows(), caches.stream().map(CacheResult::name).toList()));
        outages.forEach(outage -> text.append("  " + outage.text() + "\n"));
        podFaults.forEach(fault -> text.append("  " + fault.text() + "\n"));
        for (CacheResult cache : caches) {
            cache.verdict()
                    .reasons()
                    .forEach(reason -> text.append("  ")
                            .append(cache.name())
                            .append(": ")
                            .append(reason)
                            .append('\n'));
            if (!cache.isControl()) {
                cache.findings().stream()
                        .flatMap(finding -> finding.found().stream().limit(EVIDENCE_SHOWN))
                        .forEach(found -> text.append("    " + found.evidence() + "\n"));
            }
            failures(cache.figures().failures()).stream()
                    .limit(FAILURES_SHOWN)
                    .forEach(line -> text.append("  ")
                            .append(cache.name())
                            .append(", failed: ")
                            .append(line)
                            .append('\n'));
        }
        return text.toString();
    }

    /** Failures by their reason, the most frequent first. */
    static List<String> failures(Map<String, Long> failures) {
        return failures.entrySet().stream()
                .sorted(Map.Entry.<String, Long>comparingByValue().reversed().thenComparing(Map.Entry.comparingByKey()))
                .map(failure -> VerdictTable.number(failure.getValue()) + " × " + failure.getKey())
                .toList();
    }
}
