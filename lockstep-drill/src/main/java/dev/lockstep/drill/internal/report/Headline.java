package dev.lockstep.drill.internal.report;

import dev.lockstep.drill.Anomaly;
import dev.lockstep.drill.ClientResult;
import dev.lockstep.drill.DrillResult;
import dev.lockstep.drill.FaultKind;
import dev.lockstep.drill.Finding;
import dev.lockstep.drill.Verdict;
import dev.lockstep.topology.internal.Plural;
import java.util.ArrayList;
import java.util.List;

/** Builds the summary sentences of a client drill's report. */
public final class Headline {
    public static final String EMPTY_PRIMARY_NOTE =
            "The primary restarted empty, and its replicas lost their data by resyncing from it. No client can"
                    + " prevent this; start the servers through guard.sh (see docs/guides/guard.md).";

    private Headline() {}

    /** The verdict on the client under test, in one sentence. */
    public static String of(DrillResult result) {
        ClientResult client = result.clients().getFirst();
        String calls = Plural.of(client.figures().calls(), "call") + " across "
                + Plural.of(result.faults().size(), "fault") + failoverSuffix(result) + ".";
        return verdictPhrase(result)
                + switch (result.verdict().kind()) {
                    case VALID -> ": " + calls;
                    case INVALID -> " in " + calls;
                    case UNKNOWN -> " to verify " + client.name() + ".";
                };
    }

    /** The first words of {@link #of}, which give the verdict. */
    public static String verdictPhrase(DrillResult result) {
        ClientResult client = result.clients().getFirst();
        if (serversLostWrites(result)) {
            return "Without the guard script, the servers lost "
                    + Plural.of(client.figures().lost(), "write");
        }
        return switch (result.verdict().kind()) {
            case VALID ->
                client.name() + " met all guarantees" + (client.notJudged().isEmpty() ? "" : " that apply here");
            case INVALID -> client.name() + " had " + Plural.of(client.violations(), "guarantee violation");
            case UNKNOWN -> "The drill collected too little evidence";
        };
    }

    /**
     * Whether a primary restarted empty without the guard and lost writes, which no client can prevent, and the client violated no other
     * guarantee.
     */
    public static boolean serversLostWrites(DrillResult result) {
        ClientResult client = result.clients().getFirst();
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
            result.verdict().reasons().forEach(reason -> sentences.add(reason + "."));
        }
        if (serversLostWrites(result)) {
            sentences.add(EMPTY_PRIMARY_NOTE);
        }
        sentences.add(describeControls(result));
        return String.join(" ", sentences).strip();
    }

    /** The result of each control in one sentence; empty if there was no control. */
    public static String describeControls(DrillResult result) {
        List<String> sentences = new ArrayList<>();
        for (ClientResult control : result.clients().subList(1, result.clients().size())) {
            List<String> observations = new ArrayList<>();
            for (Finding finding : control.findings()) {
                if (!finding.violations().isEmpty()) {
                    observations.add(Formats.number(finding.violations().size()) + " × "
                            + finding.anomaly().title());
                }
            }
            observations.add(Plural.of(control.figures().callsFailed(), "failed call"));
            observations.add("longest write outage "
                    + Formats.millis(control.figures().writes().stall()));
            sentences.add(control.name() + ", running concurrently on the same servers: "
                    + String.join(", ", observations) + ".");
        }
        return String.join(" ", sentences);
    }

    private static String failoverSuffix(DrillResult result) {
        return result.failovers() == 0 ? "" : " and " + Plural.of(result.failovers(), "failover");
    }
}
