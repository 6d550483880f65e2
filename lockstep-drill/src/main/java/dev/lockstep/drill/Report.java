package dev.lockstep.drill;

import dev.lockstep.drill.internal.client.ClientTable;
import dev.lockstep.drill.internal.report.Headline;
import dev.lockstep.drill.internal.report.ReportPage;
import dev.lockstep.drill.internal.report.ResultTable;
import dev.lockstep.drill.internal.report.TimelinePicture;
import dev.lockstep.drill.internal.report.Words;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;

/** The report of one drill: a single HTML file that needs no network, readable in light and dark. */
public final class Report {

    private static final String MEANING =
            "VALID: every promise was kept and the drill saw enough to say so. INVALID: a promise was "
                    + "broken, evidence below. UNKNOWN: nothing broken was seen, but a fault met fewer than 200 "
                    + "calls, or something else was not seen. Lost writes count for the verdict only where durable "
                    + "writes promise otherwise. A control never made these promises: its "
                    + "column shows what the same application meets without them. A dash means that there was nothing to "
                    + "check, as for a feature that the client does not use.";

    private static final String REPEAT =
            "The seed decides the schedule of faults and every call of the workload. Servers and threads "
                    + "keep their own time, so two runs differ by milliseconds.";

    private Report() {}

    /** The whole page. */
    public static String html(DrillResult result) {
        ReportPage page = new ReportPage(result.verdict(), Headline.of(result), Headline.lead(result), about(result));
        ResultTable<ClientResult> table = ClientTable.of(result);
        page.tile("Broken promises", table, client -> Words.number(client.violations()));
        page.tile("Calls failed", table, client -> Words.number(client.figures().callsFailed()));
        page.tile(
                "Longest time without a write",
                table,
                client -> Words.millis(client.figures().writes().stall()));
        page.tile(
                "Longest time without a read",
                table,
                client -> Words.millis(client.figures().reads().stall()));

        page.timeline(TimelinePicture.of(result), result.faults());
        page.colour("var(--bad)", "below the line: calls failed; above: promises broken");
        page.colour("var(--catching)", "below the line: " + Words.UNCONFIRMED);

        page.results(table.html(), MEANING);
        result.clients().forEach(client -> addEvidence(page, client));
        page.repeat(result.settings().command(), REPEAT);
        page.settings("Servers", result.servers());
        result.clients().forEach(client -> page.settings(client.name(), client.settings()));
        return page.html(result.clients().size() + 1);
    }

    /**
     * Writes the page, replacing an older file.
     *
     * @throws UncheckedIOException if it cannot be written
     */
    public static void write(DrillResult result, Path file) {
        ReportPage.write(html(result), file);
    }

    private static String about(DrillResult result) {
        DrillSettings.Load load = result.settings().load();
        DrillEndpoint endpoint = result.settings().endpoint();
        return result.servers().get(0) + " · " + result.settings().topology().id()
                + (endpoint == null ? "" : ", a model of " + endpoint.id()) + " · "
                + (result.settings().isStory() ? "fixed schedule" : "random schedule")
                + ", seed " + result.settings().seed() + " · " + Words.seconds(result.lengthNanos()) + " of load · "
                + load.threads() + " threads and " + Words.number(load.rate())
                + " calls/s per client, all at once on the same servers · calls time out after "
                + Words.duration(load.timeout());
    }

    private static void addEvidence(ReportPage page, ClientResult client) {
        String name = client.name();
        if (client.verdict().kind() == Verdict.Kind.UNKNOWN) {
            client.verdict().reasons().forEach(reason -> page.evidence(name, "not known", List.of(reason)));
        }
        if (!client.notJudged().isEmpty()) {
            page.evidence(name, "not promised at this endpoint", ClientTable.notJudged(client));
        }
        for (Finding finding : client.findings()) {
            List<String> occurrences =
                    finding.violations().stream().map(Violation::evidence).toList();
            page.finding(name + ": " + finding.anomaly().title(), occurrences, finding.judged(), /* folded= */ true);
        }
        long failed = client.figures().callsFailed();
        if (failed > 0) {
            page.foldedEvidence(
                    name + ": " + Words.number(failed) + " calls failed",
                    "",
                    List.of(ClientTable.failures(client.figures())));
        }
        if (client.violations() == 0 && client.verdict().kind() == Verdict.Kind.VALID) {
            long judged = client.findings().stream().mapToLong(Finding::judged).sum();
            page.evidence(
                    name + ": nothing to show", Words.number(judged) + " judgements, no broken promise", List.of());
        }
    }
}
