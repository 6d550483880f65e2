package dev.lockstep.drill;

import dev.lockstep.drill.internal.client.ClientTable;
import dev.lockstep.drill.internal.report.Formats;
import dev.lockstep.drill.internal.report.Headline;
import dev.lockstep.drill.internal.report.ReportPage;
import dev.lockstep.drill.internal.report.ResultTable;
import dev.lockstep.drill.internal.report.TimelinePicture;
import dev.lockstep.topology.internal.Plural;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;

/** Renders the result of a client drill as a self-contained HTML page with light and dark themes. */
public final class Report {

    private static final String VERDICT_EXPLANATION =
            "VALID: all guarantees held, with enough evidence to confirm it. INVALID: a guarantee was violated; see"
                    + " the evidence below. UNKNOWN: no violation was found, but fewer than 200 calls ran during one"
                    + " of the faults, or other evidence is missing. A failover can lose unreplicated writes; that"
                    + " alone is not a violation. The baseline clients, shown for comparison, run the same"
                    + " workload but do not make Lockstep's guarantees. A dash means that"
                    + " there was nothing to check, for example because the client does not use the feature.";

    private static final String REPRODUCIBILITY_NOTE =
            "The seed determines the fault schedule and every call of the workload. Server and thread timing is not"
                    + " deterministic, so two runs differ by milliseconds.";

    private Report() {}

    public static String html(DrillResult result) {
        ReportPage page =
                new ReportPage(result.verdict(), Headline.of(result), Headline.lead(result), describeSetup(result));
        ResultTable<ClientResult> table = ClientTable.of(result);
        page.addTile("Guarantee violations", table, client -> Formats.number(client.violations()));
        page.addTile(
                "Failed calls", table, client -> Formats.number(client.figures().callsFailed()));
        page.addTile(
                "Longest write outage",
                table,
                client -> Formats.millis(client.figures().writes().stall()));
        page.addTile(
                "Longest read outage",
                table,
                client -> Formats.millis(client.figures().reads().stall()));

        page.setTimeline(TimelinePicture.render(result), result.faults());
        page.addLegendEntry("var(--bad)", "guarantee violations (above the axis) and failed calls (below the axis)");
        page.addLegendEntry("var(--catching)", "below the axis: " + Formats.UNCONFIRMED_LABEL);

        page.setResults(table.html(), VERDICT_EXPLANATION);
        result.clients().forEach(client -> addEvidence(page, client));
        page.setRepeatCommand(result.settings().command(), REPRODUCIBILITY_NOTE);
        page.addSettings("Servers", result.servers());
        result.clients().forEach(client -> page.addSettings(client.name(), client.settings()));
        // The settings take one column per client, and one for the servers.
        return page.render(result.clients().size() + 1);
    }

    /**
     * Writes the page, replacing an older file.
     *
     * @throws UncheckedIOException if it cannot be written
     */
    public static void write(DrillResult result, Path file) {
        ReportPage.write(html(result), file);
    }

    private static String describeSetup(DrillResult result) {
        DrillSettings.Load load = result.settings().load();
        DrillEndpoint endpoint = result.settings().endpoint();
        return result.servers().getFirst() + " · "
                + result.settings().topology().id()
                + (endpoint == null ? "" : ", simulating " + endpoint.id()) + " · "
                + (result.settings().isStory() ? "fixed schedule" : "random schedule")
                + ", seed " + result.settings().seed() + " · " + Formats.seconds(result.lengthNanos()) + " of load · "
                + load.threads() + " threads and " + Formats.number(load.rate())
                + " calls/s per client, running concurrently on the same servers · calls time out after "
                + Formats.duration(load.timeout());
    }

    /** Adds the details of one client: why its verdict is UNKNOWN, its unsupported guarantees, its violations, and its failed calls. */
    private static void addEvidence(ReportPage page, ClientResult client) {
        String name = client.name();
        if (client.verdict().kind() == Verdict.Kind.UNKNOWN) {
            client.verdict().reasons().forEach(reason -> page.addEvidence(name, "inconclusive", List.of(reason)));
        }
        if (!client.notJudged().isEmpty()) {
            page.addEvidence(name, "guarantees that do not apply", ClientTable.uncheckedPromiseNotes(client));
        }
        for (Finding finding : client.findings()) {
            List<String> occurrences =
                    finding.violations().stream().map(Violation::evidence).toList();
            page.addFinding(name + ": " + finding.anomaly().title(), occurrences, finding.judged(), /* folded= */ true);
        }
        long failed = client.figures().callsFailed();
        if (failed > 0) {
            page.addCollapsedEvidence(
                    name + ": " + Plural.of(failed, "failed call"),
                    "",
                    List.of(ClientTable.formatFailures(client.figures())));
        }
        if (client.violations() == 0 && client.verdict().kind() == Verdict.Kind.VALID) {
            long judged = client.findings().stream().mapToLong(Finding::judged).sum();
            page.addEvidence(name + ": no violations", Plural.of(judged, "check") + " passed", List.of());
        }
    }
}
