package dev.lockstep.cli.data;

import dev.lockstep.cli.shared.FailureHandler;
import dev.lockstep.cli.shared.Output;
import dev.lockstep.sync.Preflight;
import dev.lockstep.sync.Preflight.Weight;
import dev.lockstep.topology.internal.Plural;
import dev.lockstep.topology.internal.ShellText;
import java.util.List;

/**
 * The result of the checks of {@code sync --dry-run}, as text and as JSON.
 *
 * @param ready whether the copy can start
 */
record PreflightFacts(int schemaVersion, String from, String to, boolean ready, List<FindingFacts> findings) {

    /**
     * One finding.
     *
     * @param seen what the check observed
     * @param advice empty if there is nothing to do
     * @param unchecked whether the check could not be made, or only in part
     */
    record FindingFacts(Weight weight, String seen, String advice, boolean unchecked) {}

    static PreflightFacts of(DeploymentPair pair, Preflight preflight) {
        return new PreflightFacts(
                1,
                pair.from().toString(),
                pair.to().toString(),
                preflight.isClear(),
                preflight.findings().stream()
                        .map(finding -> new FindingFacts(
                                finding.weight(),
                                FailureHandler.maskPasswords(finding.message()),
                                finding.advice(),
                                finding.unchecked()))
                        .toList());
    }

    void print(Output output) {
        for (FindingFacts finding : findings) {
            String weight = switch (finding.weight()) {
                case OK -> "ok       ";
                case FAILS -> "FAILS    ";
                case WARNING -> "warning  ";
            };
            // Either form is harmless if it is pasted into a shell.
            String text = finding.seen() + (finding.advice().isEmpty() ? "" : ". " + finding.advice());
            output.line(
                    Output.stdoutIsTerminal()
                            ? ShellText.behindGutter(weight + text)
                            : weight + ShellText.quoteUnsafe(text));
        }
        long failures = findings.stream()
                .filter(finding -> finding.weight() == Weight.FAILS)
                .count();
        long unchecked = findings.stream().filter(FindingFacts::unchecked).count();
        output.line(verdict(failures, unchecked) + " Nothing was changed.");
    }

    static String verdict(long failures, long unchecked) {
        if (failures > 0) {
            return "Found " + Plural.of(failures, "blocking problem") + ".";
        }
        return unchecked == 0
                ? "No blocking problems found."
                : Plural.of(unchecked, "check")
                        + " could not be completed; see the warnings. The other checks found no blocking problems.";
    }
}
