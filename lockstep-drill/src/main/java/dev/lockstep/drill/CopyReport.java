package dev.lockstep.drill;

import dev.lockstep.drill.internal.report.CopyPicture;
import dev.lockstep.drill.internal.report.EnumIds;
import dev.lockstep.drill.internal.report.Formats;
import dev.lockstep.drill.internal.report.Markup;
import dev.lockstep.drill.internal.report.ReportPage;
import dev.lockstep.sync.SyncProgress;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;

/** Renders the result of a copy drill as a self-contained HTML page with light and dark themes. */
public final class CopyReport {

    private static final String VERDICT_EXPLANATION =
            "VALID: sync caught up, the cut-over succeeded, and the target is identical to the source."
                    + " INVALID: one of these checks failed, or sync exited with an error; see the evidence below."
                    + " UNKNOWN: a fault could not be injected, or a check was inconclusive. The target is compared"
                    + " with the source twice, by lockstep verify and by an independent checker. The target is also"
                    + " checked against the acknowledged writes, unless the source may have lost some of them during a"
                    + " fault.";

    private static final String PROMOTION_EXPLANATION =
            "VALID: no key left the target while its slot moved, the promotion succeeded, and each key of the moved slots has"
                    + " every write before the time that the promotion reported. INVALID: one of these checks failed, or sync"
                    + " exited with an error; see the evidence below. UNKNOWN: a fault could not be injected.";

    private static final String REPRODUCIBILITY_NOTE =
            "The seed determines the network latencies, the fault schedule and every write. Server and process"
                    + " timing is not deterministic, so two runs can differ.";

    private CopyReport() {}

    public static String html(CopyResult result) {
        String lead =
                result.verdict().reasons().stream().map(reason -> reason + ".").collect(Collectors.joining(" "));
        ReportPage page = new ReportPage(result.verdict(), result.headline(), lead, describeSetup(result));
        addTiles(page, result);
        page.setPicture(CopyPicture.render(result), faultRows(result));
        addLegend(page);
        page.setResults(
                findingRows(result), result.settings().promotes() ? PROMOTION_EXPLANATION : VERDICT_EXPLANATION);
        addEvidence(page, result);
        page.setRepeatCommand(result.settings().command(), REPRODUCIBILITY_NOTE);
        addSettings(page, result);
        // The settings take two columns: source and target.
        return page.render(2);
    }

    /**
     * Writes the page, replacing an older file.
     *
     * @throws UncheckedIOException if it cannot be written
     */
    public static void write(CopyResult result, Path file) {
        ReportPage.write(html(result), file);
    }

    private static String describeSetup(CopyResult result) {
        return result.source().id() + " to " + result.target().id() + " · seed "
                + result.settings().seed() + " · " + Formats.seconds(result.lengthNanos()) + " of writes, up to "
                + Formats.number(result.settings().rate()) + " per second · "
                + Formats.number(result.settings().keys())
                + " initial keys · "
                + (result.settings().members() > 1
                        ? "faults: " + result.faultCounts() + " · each sync process"
                        : "the sync process")
                + " runs in its own JVM, with a simulated network latency of "
                + CopyResult.describe(result.distances());
    }

    private static void addTiles(ReportPage page, CopyResult result) {
        CopyResult.Figures figures = result.figures();

        addTile(page, "Keys", "at the end", figures.keys(), "errors", result.violationCount());
        addTile(page, "Writes", "acknowledged", figures.writes(), "outcome unknown", figures.unknown());
        addTile(
                page,
                "Sync processes killed",
                "total",
                result.kills().size(),
                "during the full copy",
                result.killsInFullCopy());
        String catchUpText = figures.caughtUpMillis() < 0 ? "never" : figures.caughtUpMillis() + " ms";
        CopyResult.CutOver cutOver = result.cutOver();
        String downtimeText = cutOver == null || !cutOver.done()
                ? (result.settings().promotes() ? "no cut-over" : "not completed")
                : Formats.millis(cutOver.down().toNanos());
        page.addTile(
                "After the faults",
                List.of("catch-up time", "full copies", "cut-over downtime"),
                List.of(catchUpText, Formats.number(figures.fullCopies()), downtimeText));
    }

    private static void addTile(
            ReportPage page, String title, String firstLabel, long firstValue, String secondLabel, long secondValue) {
        page.addTile(
                title,
                List.of(firstLabel, secondLabel),
                List.of(Formats.number(firstValue), Formats.number(secondValue)));
    }

    private static void addLegend(ReportPage page) {
        for (SyncProgress.Phase phase : SyncProgress.Phase.values()) {
            page.addLegendEntry(CopyPicture.fill(phase), EnumIds.of(phase).replace('-', ' '));
        }
        page.addLegendEntry("var(--bad)", "replication lag");
        page.addLegendEntry("var(--write)", "writes to the source");
        page.addLegendEntry("var(--fault)", "vertical line: sync process killed");
        page.addLegendEntry("var(--fault-fill)", "fault");
        page.addLegendEntry("var(--settle-fill)", "fault ended, recovering");
    }

    private static String findingRows(CopyResult result) {
        Markup rows = new Markup();
        rows.add("<tr><th></th><th>wrong</th><th>judged</th></tr>");
        for (CopyResult.Judged finding : result.findings()) {
            rows.add(
                    "<tr><td>%s</td><td class=\"%s\">%s</td><td>%s</td></tr>",
                    finding.label(),
                    finding.found() > 0 ? "bad" : "zero",
                    Formats.number(finding.found()),
                    Formats.number(finding.judged()));
        }
        return rows.toString();
    }

    private static void addEvidence(ReportPage page, CopyResult result) {
        for (CopyResult.Judged finding : result.findings()) {
            if (finding.found() > 0) {
                page.addEvidence(finding.label(), Formats.number(finding.found()), finding.evidence());
            }
        }
        if (result.verdict().kind() == Verdict.Kind.UNKNOWN) {
            page.addEvidence("Inconclusive", "", result.verdict().reasons());
        }
        CopyResult.CutOver cutOver = result.cutOver();
        if (cutOver != null) {
            page.addCollapsedEvidence("Cut-over steps", CopyResult.describe(cutOver), cutOver.steps());
        }
        if (!result.restarts().isEmpty()) {
            page.addEvidence(
                    "Sync processes that failed to start and were restarted",
                    Formats.number(result.restarts().size()),
                    result.restarts().stream().distinct().toList());
        }
    }

    private static String faultRows(CopyResult result) {
        Markup rows = new Markup();
        rows.add("<tr><th></th><th>fault</th><th>sync phase</th><th>started</th><th>ended</th><th>recovered</th></tr>");
        for (int i = 0; i < result.struck().size(); i++) {
            CopyResult.Struck injected = result.struck().get(i);
            rows.add(
                    "<tr><td><span class=\"n\">%d</span></td><td>%s<small>%s</small></td><td>%s</td><td>%s</td><td>%s</td>"
                            + "<td>%s</td></tr>",
                    i + 1,
                    injected.victimLabel(),
                    injected.fault().id(),
                    EnumIds.of(injected.phase()),
                    Formats.timestamp(injected.fromNanos()),
                    Formats.timestamp(injected.healedNanos()),
                    Formats.timestamp(injected.wholeNanos()));
        }
        return rows.toString();
    }

    /** Lists the servers by side. Each line starts with its side and a two-character separator, which are removed. */
    private static void addSettings(ReportPage page, CopyResult result) {
        for (String side : List.of("source", "target")) {
            List<String> lines = result.servers().stream()
                    .filter(line -> line.startsWith(side))
                    .map(line -> line.substring(side.length() + 2))
                    .toList();
            page.addSettings(side, lines);
        }
    }
}
