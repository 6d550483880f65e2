package dev.lockstep.cli.data;

import dev.lockstep.cli.shared.Output;
import dev.lockstep.sync.Preflight.Weight;
import java.util.List;

/** The report of a dry run with one failed check, for tests in other packages. */
public final class PreflightSample {

    private PreflightSample() {}

    /** @param text what the check saw, and also its advice */
    public static void print(String text, Output output) {
        new PreflightFacts(
                        1, "a", "b", false, List.of(new PreflightFacts.FindingFacts(Weight.FAILS, text, text, false)))
                .print(output);
    }
}
