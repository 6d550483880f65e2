package dev.lockstep.cli.data;

import dev.lockstep.cli.shared.TokenOption;
import dev.lockstep.watch.Access;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The options for a {@code sync} that runs unattended, as a service. */
final class ServiceOptions {
    private static final long DEFAULT_VERIFY_RATE = 5_000;

    @Option(
            names = "--interval",
            paramLabel = "TIME",
            description = "How often to print the progress. Default: 1s, and 1m with --log.",
            order = 31)
    private @Nullable Duration interval;

    @Option(
            names = "--log",
            description = "Print a log on stderr: progress and events, each on one line with the time and a level.",
            order = 32)
    private boolean log;

    @Option(
            names = "--listen",
            paramLabel = "ADDRESS",
            description =
                    "Serve /metrics, /healthz, /readyz, and the state that watch shows. Give a port such as 9641 for"
                            + " 127.0.0.1, or HOST:PORT.",
            order = 40)
    private @Nullable String listen;

    @Mixin
    private final TokenOption token = new TokenOption();

    @Option(
            names = "--verify-every",
            paramLabel = "TIME",
            description =
                    "Compare the two once the copy is live, and again this long after each comparison, such as 6h.",
            order = 42)
    private @Nullable Duration verifyEvery;

    @Option(
            names = "--verify-rate",
            paramLabel = "N",
            description = "Number of keys that such a comparison reads per second at most. Default: 5000.",
            order = 43)
    private @Nullable Long verifyRate;

    Duration interval() {
        Duration byDefault = log ? Duration.ofMinutes(1) : Duration.ofSeconds(1);
        return Objects.requireNonNullElse(interval, byDefault);
    }

    boolean isLogEnabled() {
        return log;
    }

    /**
     * Empty without {@code --listen}.
     *
     * @throws IllegalArgumentException if the address or the token is invalid
     */
    Optional<Access> httpAccess() {
        return Optional.ofNullable(listen).map(token::httpAccess);
    }

    @Nullable
    Duration verifyEvery() {
        return verifyEvery;
    }

    /** @throws IllegalArgumentException if it is out of range, or would have no effect */
    long verifyRate() {
        if (verifyRate == null) {
            return DEFAULT_VERIFY_RATE;
        }
        if (verifyEvery == null) {
            throw new IllegalArgumentException("--verify-rate has no effect without --verify-every; add that");
        }
        if (verifyRate < 1) {
            throw new IllegalArgumentException(
                    "--verify-rate got " + verifyRate + "; expected a number of keys above zero, such as 5000");
        }
        return verifyRate;
    }
}
