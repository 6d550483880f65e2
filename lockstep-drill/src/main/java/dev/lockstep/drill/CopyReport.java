package dev.lockstep.drill;

import dev.lockstep.drill.internal.report.CopyPicture;
import dev.lockstep.drill.internal.report.Ids;
import dev.lockstep.drill.internal.report.Markup;
import dev.lockstep.drill.internal.report.ReportPage;
import dev.lockstep.drill.internal.report.Words;
import dev.lockstep.sync.SyncProgress;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;

/** The report of one drill of copies: a single HTML file that needs no network, readable in light and dark. */
public final class CopyReport {

    private static final String MEANING =
            "VALID: the copy became live, the cut-over succeeded, and every judge then found the target equal to the "
                    + "source. INVALID: one of these failed, or the copy gave up; evidence below. UNKNOWN: a fault could not be "
                    + "done, or a judge could not judge. The judges know nothing of each other: lockstep verify; a "
                    + "comparison of its own, type by type; and the writer, who knows what was acknowledged, where "
                    + "the source itself cannot have lost any of it.";

    private static final String REPEAT =
            "The seed decides the distances, the schedule of faults and every write. Servers and processes keep their "
                    + "own time, so two runs differ.";

    private CopyReport() {}

    /** The whole page. */
    public static String html(CopyResult result) {
        String lead =
                result.verdict().reasons().stream().map(reason -> reason + ".").collect(Collectors.joining(" "));
        ReportPage page = new ReportPage(result.verdict(), result.headline(), lead, about(result));
        addTiles(page, result);
        page.picture(CopyPicture.of(result), faults(result));
        addLegend(page);
        page.results(table(result), MEANING);
        addEvidence(page, result);
        page.repeat(result.settings().command(), REPEAT);
        addSettings(page, result);
        return page.html(2);
    }

    /**
     * Writes the page, replacing an older file.
     *
     * @throws UncheckedIOException if it cannot be written
     */
    public static void write(CopyResult result, Path file) {
        ReportPage.write(html(result), file);
    }

    private static String about(CopyResult result) {
        return result.source().id() + " to " + result.target().id() + " · seed "
                + result.settings().seed() + " · " + Words.seconds(result.lengthNanos()) + " of writes, up to "
                + Words.number(result.settings().rate()) + " per second · "
                + Words.number(result.settings().keys())
                + " keys at the beginning · "
                + (result.settings().members() > 1 ? result.faultCounts() + " · each member" : "the copier")
                + " is a process of its own, "
                + CopyResult.inWords(result.distances());
    }

    private static void addTiles(ReportPage page, CopyResult result) {
        CopyResult.Figures figures = result.figures();

        tile(page, "Keys", "at the end", figures.keys(), "wrong", result.wrong());
        tile(page, "Writes", "acknowledged", figures.writes(), "nobody knows", figures.unknown());
        tile(page, "Copiers killed", "in all", result.kills().size(), "in the full copy", result.killsInFullCopy());
        String caughtUp = figures.caughtUpMillis() < 0 ? "never" : figures.caughtUpMillis() + " ms";
        CopyResult.CutOver cutOver = result.cutOver();
        String down = cutOver == null || !cutOver.done()
                ? "not done"
                : Words.millis(cutOver.down().toNanos());
        page.tile(
                "After the faults",
                List.of("in step", "full copies", "down for the cut-over"),
                List.of(caughtUp, Words.number(figures.fullCopies()), down));
    }

    private static void tile(ReportPage page, String title, String first, long one, String second, long other) {
        page.tile(title, List.of(first, second), List.of(Words.number(one), Words.number(other)));
    }

    private static void addLegend(ReportPage page) {
        for (SyncProgress.Phase phase : SyncProgress.Phase.values()) {
            page.colour(CopyPicture.fill(phase), Ids.of(phase).replace('-', ' '));
        }
        page.colour("var(--bad)", "not in the target yet");
        page.colour("var(--write)", "writes to the source");
        page.colour("var(--fault)", "line: a copier killed");
        page.colour("var(--fault-fill)", "fault");
        page.colour("var(--settle-fill)", "healed, not yet whole");
    }

    private static String table(CopyResult result) {
        Markup rows = new Markup();
        rows.add("<tr><th></th><th>wrong</th><th>judged</th></tr>");
        for (CopyResult.Judged one : result.findings()) {
            rows.add(
                    "<tr><td>%s</td><td class=\"%s\">%s</td><td>%s</td></tr>",
                    one.label(),
                    one.found() > 0 ? "bad" : "zero",
                    Words.number(one.found()),
                    Words.number(one.judged()));
        }
        return rows.toString();
    }

    private static void addEvidence(ReportPage page, CopyResult result) {
        for (CopyResult.Judged one : result.findings()) {
            if (one.found() > 0) {
                page.evidence(one.label(), Words.number(one.found()), one.evidence());
            }
        }
        if (result.verdict().kind() == Verdict.Kind.UNKNOWN) {
            page.evidence("Not known", "", result.verdict().reasons());
        }
        CopyResult.CutOver cutOver = result.cutOver();
        if (cutOver != null) {
            page.foldedEvidence("Steps of the cut-over", CopyResult.inWords(cutOver), cutOver.steps());
        }
        if (!result.restarts().isEmpty()) {
            page.evidence(
                    "Copiers that could not begin, and were started again",
                    Words.number(result.restarts().size()),
                    result.restarts().stream().distinct().toList());
        }
    }

    private static String faults(CopyResult result) {
        Markup rows = new Markup();
        rows.add("<tr><th></th><th>fault</th><th>copy</th><th>began</th><th>healed</th><th>whole again</th></tr>");
        for (int i = 0; i < result.struck().size(); i++) {
            CopyResult.Struck one = result.struck().get(i);
            rows.add(
                    "<tr><td><span class=\"n\">%d</span></td><td>%s<small>%s</small></td><td>%s</td><td>%s</td><td>%s</td>"
                            + "<td>%s</td></tr>",
                    i + 1,
                    one.victim(),
                    one.fault().id(),
                    Ids.of(one.phase()),
                    Words.at(one.fromNanos()),
                    Words.at(one.healedNanos()),
                    Words.at(one.wholeNanos()));
        }
        return rows.toString();
    }

    private static void addSettings(ReportPage page, CopyResult result) {
        for (String side : List.of("source", "target")) {
            List<String> lines = result.servers().stream()
                    .filter(line -> line.startsWith(side))
                    .map(line -> line.substring(side.length() + 2))
                    .toList();
            page.settings(side, lines);
        }
    }
}
