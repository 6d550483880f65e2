package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.Anomaly;
import dev.lockstep.drill.ClientResult;
import dev.lockstep.drill.DrillResult;
import dev.lockstep.drill.Figures;
import dev.lockstep.drill.internal.report.ResultTable;
import dev.lockstep.drill.internal.report.Words;
import dev.lockstep.topology.Promise;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;

/** What the table of the client's drill shows, and the notes that go with it. */
public final class ClientTable {

    private static final String UNCONFIRMED_MEANING =
            "These writes were applied. They had asked to be told if a replica did not hold them in time. A client that"
                    + " never asks has a dash.";

    private ClientTable() {}

    public static ResultTable<ClientResult> of(DrillResult result) {
        ResultTable<ClientResult> table =
                new ResultTable<>(result.clients(), ClientResult::name, ClientResult::verdict);
        for (Anomaly anomaly : Anomaly.values()) {
            table.finding(
                    anomaly.title(),
                    anomaly.meaning(),
                    client -> cell(client, anomaly),
                    client -> count(client, anomaly) > 0);
        }
        table.figure("acknowledged INCR and RPUSH lost", client -> lost(client.figures()));
        table.count("  reported as lost but present", client -> client.figures().toldThere());
        table.count("calls", client -> client.figures().calls());
        table.count("calls failed", client -> client.figures().callsFailed());
        table.count(
                "  of them writes with unknown outcome",
                client -> client.figures().unknownOutcomes());
        table.figure(Words.UNCONFIRMED, UNCONFIRMED_MEANING, client -> unconfirmed(client.figures()));
        table.figure(
                "longest time without a write",
                client -> Words.millis(client.figures().writes().stall()));
        table.figure(
                "longest time without a read",
                client -> Words.millis(client.figures().reads().stall()));
        table.figure("longest call", client -> longest(client.figures()));
        table.figure("write, median and p99", client -> pair(client.figures().writes()));
        table.figure("read, median and p99", client -> pair(client.figures().reads()));
        table.figure("reads served by a replica", client -> replicaReads(client.figures()));
        table.count("rollbacks reported", client -> client.figures().told());
        return table;
    }

    /** A dash if there was nothing to check, as for a feature that the client does not use. */
    private static String cell(ClientResult client, Anomaly anomaly) {
        if (ClientJudge.isAllowed(anomaly, client.notJudged().keySet())) {
            return ResultTable.NOT_JUDGED;
        }
        boolean checked = client.findings().stream()
                .anyMatch(finding -> finding.anomaly() == anomaly
                        && (finding.judged() > 0 || !finding.violations().isEmpty()));
        return checked ? Words.number(count(client, anomaly)) : "-";
    }

    /** The end of a valid demo: a few rows, and one sentence. */
    public static String demoSummary(DrillResult result) {
        ResultTable<ClientResult> table = new ResultTable<>(result.clients(), ClientResult::name);
        table.count("calls", client -> client.figures().calls());
        table.figure("reads from a replica", client -> replicaReads(client.figures()));
        table.count("stale reads", client -> count(client, Anomaly.OWN_WRITE_NOT_READ));
        table.figure(
                "longest write outage",
                client -> Words.millis(client.figures().writes().stall()));
        table.count("failed calls", client -> client.figures().callsFailed());
        table.figure("median read / write", client -> medians(client.figures()));
        ClientResult control = result.clients().get(1);
        long stale = count(control, Anomaly.OWN_WRITE_NOT_READ);
        return table.text()
                + "\nWith lagging replicas, a failover and a restart, Lockstep always read what it had written"
                + (result.clients().get(0).figures().told() > 0 ? " or reported its loss" : "")
                + (stale == 0
                        ? ",\nand this time so did " + control.name()
                        : ",\nbut " + control.name() + " got an older value " + Words.count(stale, "time"))
                + ".\n";
    }

    private static String medians(Figures figures) {
        return String.format(
                Locale.ROOT,
                "%.1f / %.1f ms",
                figures.reads().median() / 1e6,
                figures.writes().median() / 1e6);
    }

    /** One sentence for each promise that the client did not make, and one for what was judged instead of a report of losses. */
    public static List<String> notJudged(ClientResult client) {
        List<String> sentences = new ArrayList<>();
        client.notJudged()
                .forEach((promise, why) -> sentences.add("Not judged, since " + why + ": " + promise.description()));
        if (client.notJudged().containsKey(Promise.LOSSES_REPORTED)) {
            sentences.add(
                    "A loss counts as \"" + Anomaly.LOSS_NOT_REPORTED.title() + "\" only if no failover explains it");
        }
        return sentences;
    }

    public static int count(ClientResult client, Anomaly anomaly) {
        return client.findings().stream()
                .filter(finding -> finding.anomaly() == anomaly)
                .mapToInt(finding -> finding.violations().size())
                .sum();
    }

    private static String lost(Figures figures) {
        return Words.number(figures.lost()) + " of " + Words.number(figures.acknowledged());
    }

    private static String unconfirmed(Figures figures) {
        return figures.unconfirmed() < 0 ? "-" : Words.number(figures.unconfirmed());
    }

    private static String longest(Figures figures) {
        return Words.millis(Math.max(figures.writes().longest(), figures.reads().longest()));
    }

    private static String replicaReads(Figures figures) {
        return figures.readsByReplica() < 0 ? "not counted" : Words.number(figures.readsByReplica());
    }

    private static String pair(Figures.Times times) {
        return String.format(Locale.ROOT, "%.2f / %.1f ms", times.median() / 1e6, times.p99() / 1e6);
    }

    /** Failures by their reason, the most frequent first, such as {@code timed out 3, not connected 2}. */
    public static String failures(Figures figures) {
        Map<String, Long> failures = new HashMap<>(figures.failures());
        failures.computeIfPresent(
                LockstepSubject.NOT_DURABLE, (reason, count) -> count - Math.max(0, figures.unconfirmed()));
        return failures.entrySet().stream()
                .filter(failure -> failure.getValue() > 0)
                .sorted(Map.Entry.<String, Long>comparingByValue().reversed().thenComparing(Map.Entry.comparingByKey()))
                .map(failure -> failure.getKey() + " " + Words.number(failure.getValue()))
                .collect(Collectors.joining(", "));
    }
}
