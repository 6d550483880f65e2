package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.Anomaly;
import dev.lockstep.drill.ClientResult;
import dev.lockstep.drill.DrillResult;
import dev.lockstep.drill.Figures;
import dev.lockstep.drill.internal.report.Formats;
import dev.lockstep.drill.internal.report.ResultTable;
import dev.lockstep.topology.Promise;
import dev.lockstep.topology.internal.Plural;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * Builds the result table of a client drill, with one column per client, and the notes below it. There is one row for each {@code Anomaly},
 * followed by statistics.
 */
public final class ClientTable {

    private static final String UNCONFIRMED_MEANING =
            "These writes were applied on the primary, but the replicas did not confirm them in time. A dash means"
                    + " that the client does not request confirmation.";

    private ClientTable() {}

    public static ResultTable<ClientResult> of(DrillResult result) {
        ResultTable<ClientResult> table =
                new ResultTable<>(result.clients(), ClientResult::name, ClientResult::verdict);
        for (Anomaly anomaly : Anomaly.values()) {
            table.addFinding(
                    anomaly.title(),
                    anomaly.meaning(),
                    client -> violationCell(client, anomaly),
                    client -> violationCount(client, anomaly) > 0);
        }
        table.addStatistic("lost INCR/RPUSH writes", client -> formatLost(client.figures()));
        table.addCount(
                "  reported as lost but present", client -> client.figures().falseLossReports());
        table.addCount("calls", client -> client.figures().calls());
        table.addCount("failed calls", client -> client.figures().callsFailed());
        table.addCount(
                "  writes with unknown outcome", client -> client.figures().unknownOutcomes());
        table.addStatistic(
                Formats.UNCONFIRMED_LABEL, UNCONFIRMED_MEANING, client -> formatUnconfirmed(client.figures()));
        table.addStatistic(
                "longest write outage",
                client -> Formats.millis(client.figures().writes().stall()));
        table.addStatistic(
                "longest read outage",
                client -> Formats.millis(client.figures().reads().stall()));
        table.addStatistic("longest call", client -> formatLongestCall(client.figures()));
        table.addStatistic(
                "write latency, median / p99",
                client -> formatMedianAndP99(client.figures().writes()));
        table.addStatistic(
                "read latency, median / p99",
                client -> formatMedianAndP99(client.figures().reads()));
        table.addStatistic("reads served by a replica", client -> formatReplicaReads(client.figures()));
        table.addCount("rollbacks reported", client -> client.figures().reportedRollbacks());
        return table;
    }

    /** A dash if there was nothing to check, as for a feature that the client does not use. */
    private static String violationCell(ClientResult client, Anomaly anomaly) {
        if (ClientJudge.isAllowed(anomaly, client.notJudged().keySet())) {
            return ResultTable.NOT_JUDGED;
        }
        boolean checked = client.findings().stream()
                .anyMatch(finding -> finding.anomaly() == anomaly
                        && (finding.judged() > 0 || !finding.violations().isEmpty()));
        return checked ? Formats.number(violationCount(client, anomaly)) : "-";
    }

    /** The summary of a demo drill whose verdict is VALID: a few rows, and one sentence. */
    public static String demoSummary(DrillResult result) {
        ResultTable<ClientResult> table = new ResultTable<>(result.clients(), ClientResult::name);
        table.addCount("calls", client -> client.figures().calls());
        table.addStatistic("reads from a replica", client -> formatReplicaReads(client.figures()));
        table.addCount("stale reads", client -> violationCount(client, Anomaly.OWN_WRITE_NOT_READ));
        table.addCount("lost INCR/RPUSH writes", client -> client.figures().lost());
        table.addStatistic(
                "longest write outage",
                client -> Formats.millis(client.figures().writes().stall()));
        table.addCount("failed calls", client -> client.figures().callsFailed());
        table.addStatistic("median read / write", client -> formatMedians(client.figures()));
        ClientResult comparisonClient = result.clients().get(1);
        long stale = violationCount(comparisonClient, Anomaly.OWN_WRITE_NOT_READ);
        // The first client is Lockstep.
        return table.text()
                + "\n" + result.verdict().kind()
                + ": under replication lag, a failover and a restart, Lockstep had no stale reads"
                + (stale == 0
                        ? ".\nIn this run, neither did " + comparisonClient.name()
                        : ",\nwhile " + comparisonClient.name() + " had " + Formats.number(stale))
                + ".\n"
                + describeLosses(result.clients().get(0).figures());
    }

    /** Explains the warning about lost writes that Lockstep has logged, if any. */
    private static String describeLosses(Figures figures) {
        if (figures.lost() > 0 || figures.reportedRollbacks() > 0) {
            return "The failover lost writes that were not yet replicated."
                    + " Lockstep reported this to the application.\n";
        }
        return figures.falseLossReports() == 0
                ? ""
                : "Lockstep warned of " + Plural.of(figures.falseLossReports(), "possibly lost write")
                        + " after the failover, but the final check found none missing.\n";
    }

    private static String formatMedians(Figures figures) {
        return String.format(
                Locale.ROOT,
                "%.1f / %.1f ms",
                figures.reads().median() / 1e6,
                figures.writes().median() / 1e6);
    }

    /** One sentence for each guarantee that the client does not support, and one on how losses were checked if it cannot report them. */
    public static List<String> uncheckedPromiseNotes(ClientResult client) {
        List<String> sentences = new ArrayList<>();
        client.notJudged()
                .forEach((promise, reason) ->
                        sentences.add("Not checked: " + promise.description() + ", because " + reason));
        if (client.notJudged().containsKey(Promise.LOSSES_REPORTED)) {
            sentences.add("This client cannot report writes lost in a failover, so they are not counted under \""
                    + Anomaly.LOSS_NOT_REPORTED.title() + "\"");
        }
        return sentences;
    }

    public static int violationCount(ClientResult client, Anomaly anomaly) {
        return client.findings().stream()
                .filter(finding -> finding.anomaly() == anomaly)
                .mapToInt(finding -> finding.violations().size())
                .sum();
    }

    private static String formatLost(Figures figures) {
        return Formats.number(figures.lost()) + " of " + Formats.number(figures.acknowledged());
    }

    private static String formatUnconfirmed(Figures figures) {
        return figures.unconfirmed() < 0 ? "-" : Formats.number(figures.unconfirmed());
    }

    private static String formatLongestCall(Figures figures) {
        return Formats.millis(
                Math.max(figures.writes().longest(), figures.reads().longest()));
    }

    private static String formatReplicaReads(Figures figures) {
        return figures.readsByReplica() < 0 ? "not counted" : Formats.number(figures.readsByReplica());
    }

    private static String formatMedianAndP99(Figures.Times times) {
        return String.format(Locale.ROOT, "%.2f / %.1f ms", times.median() / 1e6, times.p99() / 1e6);
    }

    /** Failures by their reason, the most frequent first, such as {@code timed out 3, not connected 2}. */
    public static String formatFailures(Figures figures) {
        Map<String, Long> failures = new HashMap<>(figures.failures());
        // Leave out writes that were executed, but not confirmed by replicas in time. The table has a separate row for
        // them.
        failures.computeIfPresent(
                LockstepAdapter.NOT_DURABLE, (_, count) -> count - Math.max(0, figures.unconfirmed()));
        return failures.entrySet().stream()
                .filter(failure -> failure.getValue() > 0)
                .sorted(Map.Entry.<String, Long>comparingByValue().reversed().thenComparing(Map.Entry.comparingByKey()))
                .map(failure -> failure.getKey() + " " + Formats.number(failure.getValue()))
                .collect(Collectors.joining(", "));
    }
}
