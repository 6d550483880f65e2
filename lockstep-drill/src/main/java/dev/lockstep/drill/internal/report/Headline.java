package dev.lockstep.drill.internal.report;

import dev.lockstep.drill.Anomaly;
import dev.lockstep.drill.ClientResult;
import dev.lockstep.drill.DrillResult;
import dev.lockstep.drill.FaultKind;
import dev.lockstep.drill.Finding;
import dev.lockstep.drill.Verdict;
import java.util.ArrayList;
import java.util.List;

/** The result of a drill in two sentences. */
public final class Headline {
    public static final String WIPED = "The replicas copied a primary that came back empty. No client can prevent that;"
            + " the guard can (docs/guard.md).";

    private Headline() {}

    /** The verdict on the client under test, in one sentence. */
    public static String of(DrillResult result) {
        ClientResult client = result.clients().get(0);
        String calls = Words.number(client.figures().calls()) + " calls through "
                + Words.count(result.faults().size(), "fault") + failovers(result) + ".";
        return inShort(result)
                + switch (result.verdict().kind()) {
                    case VALID -> ": " + calls;
                    case INVALID -> " in " + calls;
                    case UNKNOWN -> " of " + client.name() + " to say.";
                };
    }

    /** The first words of {@link #of}, which give the verdict. */
    public static String inShort(DrillResult result) {
        ClientResult client = result.clients().get(0);
        if (serversLostWrites(result)) {
            return "Without the guard, the servers lost "
                    + Words.count(client.figures().lost(), "write");
        }
        return switch (result.verdict().kind()) {
            case VALID ->
                client.name() + " kept every promise" + (client.notJudged().isEmpty() ? "" : " that it made here");
            case INVALID -> client.name() + " broke " + Words.count(client.violations(), "promise");
            case UNKNOWN -> "The drill did not see enough";
        };
    }

    /** Whether an unguarded primary came back empty, and nothing went wrong but the loss, which no client can prevent. */
    public static boolean serversLostWrites(DrillResult result) {
        ClientResult client = result.clients().get(0);
        return result.faults().stream().anyMatch(fault -> fault.kind() == FaultKind.UNGUARDED_EMPTY_PRIMARY)
                && result.verdict().kind() != Verdict.Kind.UNKNOWN
                && client.figures().lost() > 0
                && client.findings().stream()
                        .allMatch(finding -> finding.anomaly() == Anomaly.CONFIRMED_WRITE_LOST
                                || finding.violations().isEmpty());
    }

    /** The reasons of an UNKNOWN verdict, followed by the results of the controls. */
    public static String lead(DrillResult result) {
        List<String> sentences = new ArrayList<>();
        if (result.verdict().kind() == Verdict.Kind.UNKNOWN) {
            sentences.addAll(
                    result.verdict().reasons().stream().map(r -> r + ".").toList());
        }
        if (serversLostWrites(result)) {
            sentences.add(WIPED);
        }
        sentences.add(controls(result));
        return String.join(" ", sentences).strip();
    }

    /** The result of each control in one sentence; empty if there was no control. */
    public static String controls(DrillResult result) {
        List<String> sentences = new ArrayList<>();
        for (ClientResult control : result.clients().subList(1, result.clients().size())) {
            List<String> seen = new ArrayList<>();
            for (Finding finding : control.findings()) {
                if (!finding.violations().isEmpty()) {
                    seen.add(Words.number(finding.violations().size()) + " × "
                            + finding.anomaly().title());
                }
            }
            seen.add(Words.count(control.figures().callsFailed(), "failed call"));
            seen.add(Words.millis(control.figures().writes().stall()) + " without a write");
            sentences.add(control.name() + ", at the same time on the same servers: " + String.join(", ", seen) + ".");
        }
        return String.join(" ", sentences);
    }

    private static String failovers(DrillResult result) {
        return result.failovers() == 0 ? "" : " and " + Words.count(result.failovers(), "failover");
    }
}
