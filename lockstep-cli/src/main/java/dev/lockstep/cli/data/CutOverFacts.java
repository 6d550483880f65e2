package dev.lockstep.cli.data;

import dev.lockstep.cli.shared.ExitCode;
import dev.lockstep.cli.shared.Output;
import dev.lockstep.sync.CutOver;
import dev.lockstep.sync.Member;
import dev.lockstep.sync.OrderedCutOver;
import dev.lockstep.sync.verify.VerifyResult;
import dev.lockstep.topology.Deployment;
import java.time.Duration;
import java.util.List;
import java.util.Locale;

/**
 * The result of a cut-over, as text and as JSON.
 *
 * @param cutOver whether the application may switch to the target
 * @param pausedMillis how long writes to the source have been paused
 * @param heldMillis how much longer they stay paused
 * @param sourceClosed whether the source rejects writes until it is reopened
 * @param openAfterRestart the servers of a closed source that a restart would reopen
 * @param verification the result of the comparison
 */
record CutOverFacts(
        int schemaVersion,
        String from,
        String to,
        boolean cutOver,
        long pausedMillis,
        long heldMillis,
        boolean sourceClosed,
        List<String> openAfterRestart,
        VerifyFacts verification) {

    /** @param byPattern whether {@code --include} or {@code --exclude} selected the keys */
    static CutOverFacts of(Deployment to, boolean byPattern, OrderedCutOver result) {
        CutOver outcome = result.cutOver();
        return new CutOverFacts(
                1,
                result.source(),
                to.toString(),
                outcome.done(),
                outcome.paused().toMillis(),
                outcome.held().toMillis(),
                outcome.sourceClosed(),
                outcome.openAfterRestart(),
                VerifyFacts.of(result.source(), to.toString(), byPattern, Member.ONLY, result.verification()));
    }

    ExitCode exitCode() {
        if (cutOver) {
            return ExitCode.OK;
        }
        return verification.verdict() == VerifyResult.Verdict.DIFFERENT ? ExitCode.FINDINGS : ExitCode.FAILURE;
    }

    /** @param adviceAfterFailure says how the copy goes on if there is no cut-over */
    void print(Output output, String adviceAfterFailure) {
        verification.print(output);
        output.line("");
        if (cutOver) {
            output.line("Cut-over complete. Point the application to " + withoutLogin(to) + " now.");
            printSourceState(output);
        } else {
            output.line("Cut-over aborted: do not switch to the target. The source accepts writes"
                    + (pausedMillis == 0 ? "" : " again after a pause of " + formatMillis(pausedMillis)) + ". "
                    + adviceAfterFailure + ".");
        }
    }

    private void printSourceState(Output output) {
        if (!sourceClosed) {
            output.line(
                    heldMillis == 0
                            ? "The source is not paused. Any further writes to it will not reach the target."
                            : "Writes on the source have been paused for " + formatMillis(pausedMillis)
                                    + " and stay paused for another " + formatMillis(heldMillis)
                                    + ". After that, the source accepts writes again, and they will not reach the target.");
            return;
        }
        output.line("The source is closed: it answers reads, and rejects writes with NOREPLICAS. To undo that, run: "
                + Output.commandName() + " reopen '" + withoutPasswords(from) + "'");
        if (!openAfterRestart.isEmpty()) {
            output.line(
                    "A restart would reopen " + String.join(", ", openAfterRestart)
                            + ", whose configuration could not be saved. Shut the source down once the application has switched.");
        }
    }

    /** Removes the masks, so that a command takes the passwords from the environment. */
    static String withoutPasswords(String uri) {
        return uri.replace("://:***@", "://")
                .replace(":***@", ":@")
                .replaceFirst("&sentinelPassword=\\*{3}|sentinelPassword=\\*{3}&|\\?sentinelPassword=\\*{3}(?!&)", "");
    }

    /** The application has its own user. */
    static String withoutLogin(String uri) {
        return uri.replaceFirst("://[^/?#]*@", "://");
    }

    private static String formatMillis(long millis) {
        // Turns ISO 8601's "PT1M30S" into "1m30s".
        return Duration.ofMillis(millis).toString().substring(2).toLowerCase(Locale.ROOT);
    }
}
