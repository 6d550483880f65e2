package dev.lockstep.drill;

import dev.lockstep.drill.internal.report.ReportPage;
import dev.lockstep.drill.internal.report.ResultTable;
import dev.lockstep.drill.internal.report.TimelinePicture;
import dev.lockstep.drill.internal.report.Words;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;

/** The report of one drill of caches beside a database: one HTML file that needs no network, readable in light and dark. */
public final class DatabaseReport {

    private static final int COLUMNS = 3;

    private static final String MEANING =
            "VALID: the cache agreed with the database as it promises, and the drill saw enough to say so. INVALID: it did not,"
                    + " or writers did not come back at all; evidence below. UNKNOWN: nothing of that was seen, but not enough else either, or the cache may have"
                    + " kept its promise by refusing. \"never older\" promises that a read sees every commit that had ended"
                    + " before it began; \"soon equal\" that it does once the writer has told the cache, but not between a"
                    + " failover that has lost that and each pod's first reply from the new primary, and nothing if the writer dies before. The controls promise nothing: they are judged as \"never older\" is, for comparison.";

    private static final String REPEAT =
            "The seed decides the schedule of faults, and what each thread does one after the other. Servers and threads keep"
                    + " their own time, so two runs differ.";

    private DatabaseReport() {}

    /** The whole page. */
    public static String html(DatabaseResult result) {
        ReportPage page = new ReportPage(result.verdict(), result.headline(), result.controls(), about(result));
        ResultTable<CacheResult> table = result.table();
        page.tile("Old reads", table, cache -> Words.number(DatabaseResult.found(cache, Disagreement.OLD_READ)));
        page.tile("Keys left old", table, cache -> Words.number(DatabaseResult.found(cache, Disagreement.LEFT_OLD)));
        page.tile(
                "Reads from Redis, outside of faults",
                table,
                cache -> Words.percent(cache.figures().calmHits()));
        page.tile(
                "Longest that a commit was held up",
                table,
                cache -> Words.millis(cache.figures().part().longest()));

        page.timeline(TimelinePicture.of(result), result.faults());
        page.colour("var(--bad)", "below the line: calls failed; above: cache and database disagreed");

        page.results(table.html(), MEANING);
        if (!result.outages().isEmpty()) {
            page.evidence("Faults of the database", "times count from the end of each", result.outageLines());
        }
        if (!result.podFaults().isEmpty()) {
            page.evidence("Faults of single pods", "", result.podFaultLines());
        }
        result.caches().forEach(cache -> addEvidence(page, cache));

        page.repeat(result.settings().command(), REPEAT);
        page.settings("Servers", result.servers());
        page.settings("Load", result.load());
        result.caches().forEach(cache -> page.settings(cache.name(), cache.settings()));
        return page.html(COLUMNS);
    }

    /**
     * Writes the page, replacing an older file.
     *
     * @throws UncheckedIOException if it cannot be written
     */
    public static void write(DatabaseResult result, Path file) {
        ReportPage.write(html(result), file);
    }

    private static String about(DatabaseResult result) {
        return result.servers().get(0) + " · " + result.servers().get(1) + " · "
                + result.settings().topology().id() + " · seed "
                + result.settings().seed() + " · "
                + Words.seconds(result.lengthNanos()) + " of load · "
                + result.caches().size() + " caches at once on the same servers, each with rows of its own";
    }

    private static void addEvidence(ReportPage page, CacheResult cache) {
        String name = cache.name();
        Verdict verdict = cache.verdict();
        if (verdict.kind() == Verdict.Kind.UNKNOWN) {
            page.evidence(name, "not known", verdict.reasons());
        } else if (verdict.kind() == Verdict.Kind.INVALID && !cache.isControl()) {
            page.evidence(name, "broken", verdict.reasons());
        }
        for (Disagreement.Finding finding : cache.findings()) {
            List<String> occurrences = finding.found().stream()
                    .map(Disagreement.Occurrence::evidence)
                    .toList();
            page.finding(name + ": " + finding.what().title(), occurrences, finding.judged(), cache.isControl());
        }
        CacheResult.Figures figures = cache.figures();
        if (figures.failed() > 0) {
            page.foldedEvidence(
                    name + ": calls failed",
                    Words.number(figures.failed()),
                    DatabaseResult.failures(figures.failures()));
        }
        if (verdict.kind() == Verdict.Kind.VALID) {
            page.evidence(name + ": nothing to show", "", List.of());
        }
    }
}
