package dev.lockstep.drill;

import dev.lockstep.drill.internal.report.Formats;
import dev.lockstep.drill.internal.report.ReportPage;
import dev.lockstep.drill.internal.report.ResultTable;
import dev.lockstep.drill.internal.report.TimelinePicture;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;

/**
 * Renders the result of a database drill as a self-contained HTML page with light and dark themes.
 *
 * <p>"Never older" and "soon equal" are Lockstep's strong and eventual consistency levels.
 */
public final class DatabaseReport {

    private static final int SETTINGS_COLUMNS = 3;

    private static final String VERDICT_EXPLANATION =
            "VALID: the cache met its consistency guarantee, with enough evidence to confirm it. INVALID:"
                    + " the guarantee was violated, or writers never recovered; see the evidence below. UNKNOWN: no"
                    + " violation was found, but there is too little evidence, or too many calls failed. The"
                    + " guarantee depends on the cache's mode. In \"never older\" mode, a read sees every commit"
                    + " that completed before the read started. In \"soon equal\" mode, a read sees a commit once"
                    + " the writer has invalidated the cache. Stale reads are therefore allowed if the writer"
                    + " crashes before invalidating. They are also allowed if a failover loses the invalidation,"
                    + " until the reading process gets its first reply from the new primary. The baseline caches"
                    + " make no guarantees; for comparison, they are checked against \"never older\".";

    private static final String REPRODUCIBILITY_NOTE =
            "The seed determines the fault schedule and each thread's sequence of operations. Server and thread"
                    + " timing is not deterministic, so two runs can differ.";

    private DatabaseReport() {}

    public static String html(DatabaseResult result) {
        ReportPage page = new ReportPage(result.verdict(), result.headline(), result.controls(), describeSetup(result));
        ResultTable<CacheResult> table = result.table();
        page.addTile(
                "Stale reads",
                table,
                cache -> Formats.number(DatabaseResult.violationCount(cache, Disagreement.OLD_READ)));
        page.addTile(
                "Keys left stale",
                table,
                cache -> Formats.number(DatabaseResult.violationCount(cache, Disagreement.LEFT_OLD)));
        page.addTile(
                "Redis hit rate without faults",
                table,
                cache -> Formats.percent(cache.figures().calmHits()));
        page.addTile(
                "Longest commit delay",
                table,
                cache -> Formats.millis(cache.figures().part().longest()));

        page.setTimeline(TimelinePicture.render(result), result.faults());
        page.addLegendEntry("var(--bad)", "cache inconsistencies (above the axis) and failed calls (below the axis)");

        page.setResults(table.html(), VERDICT_EXPLANATION);
        if (!result.outages().isEmpty()) {
            page.addEvidence("Database faults", "times are measured from the end of each fault", result.outageLines());
        }
        if (!result.podFaults().isEmpty()) {
            page.addEvidence("Application process faults", "", result.podFaultLines());
        }
        result.caches().forEach(cache -> addEvidence(page, cache));

        page.setRepeatCommand(result.settings().command(), REPRODUCIBILITY_NOTE);
        page.addSettings("Servers", result.servers());
        page.addSettings("Load", result.load());
        result.caches().forEach(cache -> page.addSettings(cache.name(), cache.settings()));
        return page.render(SETTINGS_COLUMNS);
    }

    /**
     * Writes the page, replacing an older file.
     *
     * @throws UncheckedIOException if it cannot be written
     */
    public static void write(DatabaseResult result, Path file) {
        ReportPage.write(html(result), file);
    }

    private static String describeSetup(DatabaseResult result) {
        // The first two lines of servers() are the Redis version and the database version.
        return result.servers().get(0) + " · " + result.servers().get(1) + " · "
                + result.settings().topology().id() + " · seed "
                + result.settings().seed() + " · "
                + Formats.seconds(result.lengthNanos()) + " of load · "
                + result.caches().size() + " caches running concurrently on the same servers, each with its own rows";
    }

    /** Adds the details of one cache: the reasons for its verdict, its violations, and its failed calls. */
    private static void addEvidence(ReportPage page, CacheResult cache) {
        String name = cache.name();
        Verdict verdict = cache.verdict();
        if (verdict.kind() == Verdict.Kind.UNKNOWN) {
            page.addEvidence(name, "inconclusive", verdict.reasons());
        } else if (verdict.kind() == Verdict.Kind.INVALID && !cache.isControl()) {
            page.addEvidence(name, "broken", verdict.reasons());
        }
        for (Disagreement.Finding finding : cache.findings()) {
            List<String> occurrences = finding.found().stream()
                    .map(Disagreement.Occurrence::evidence)
                    .toList();
            page.addFinding(name + ": " + finding.what().title(), occurrences, finding.judged(), cache.isControl());
        }
        CacheResult.Figures figures = cache.figures();
        if (figures.failed() > 0) {
            page.addCollapsedEvidence(
                    name + ": failed calls",
                    Formats.number(figures.failed()),
                    DatabaseResult.failureLines(figures.failures()));
        }
        if (verdict.kind() == Verdict.Kind.VALID) {
            page.addEvidence(name + ": no violations", "", List.of());
        }
    }
}
