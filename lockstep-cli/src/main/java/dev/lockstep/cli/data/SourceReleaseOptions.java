package dev.lockstep.cli.data;

import java.time.Duration;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options that decide what becomes of the source's writes after a cut-over. */
final class SourceReleaseOptions {

    @Option(
            names = "--leave-source-open",
            description = "Let the source accept writes again after the cut-over, as for a rehearsal. They do not reach"
                    + " the target. Required if only some keys are copied, or the source rejects CONFIG SET."
                    + " Default: the source rejects writes until 'lockstep reopen'.",
            order = 24)
    private boolean leaveOpen;

    @Option(
            names = "--hold",
            paramLabel = "TIME",
            description =
                    "How long to keep writes on the source paused after the cut-over: 0s, or at least 10s. Default: 60s"
                            + " with --leave-source-open, otherwise 0s.",
            converter = HoldConverter.class,
            order = 24)
    private @Nullable Duration hold;

    boolean leavesOpen() {
        return leaveOpen;
    }

    Duration hold() {
        return Objects.requireNonNullElse(hold, leaveOpen ? Duration.ofMinutes(1) : Duration.ZERO);
    }
}
