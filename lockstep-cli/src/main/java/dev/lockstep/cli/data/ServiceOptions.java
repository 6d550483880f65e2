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
            description = "How often to print progress. Default: 1s, or 1m with --log.",
            order = 31)
    private @Nullable Duration interval;

    @Option(
            names = "--log",
            description = "Log progress and events to stderr, one line each with a timestamp and a level.",
            order = 32)
    private boolean log;

    @Option(
            names = "--listen",
            paramLabel = "ADDRESS",
            description =
                    "Serve /metrics, /healthz and /readyz over HTTP on HOST:PORT. A port alone binds to 127.0.0.1."
                            + " 'lockstep watch --copy' reads the sync status from this address.",
            order = 40)
    private @Nullable String listen;

    @Mixin
    private final TokenOption token = new TokenOption();

    @Option(
            names = "--verify-every",
            paramLabel = "TIME",
            description = "Compare source and target at this interval, such as 6h. The first comparison starts when"
                    + " the target has caught up with the source.",
            order = 42)
    private @Nullable Duration verifyEvery;

    @Option(
            names = "--verify-rate",
            paramLabel = "N",
            description = "Maximum keys read per second by --verify-every. Default: 5000.",
            order = 43)
    private @Nullable Long verifyRate;

    Duration interval() {
        Duration byDefault = log ? Duration.ofMinutes(1) : Duration.ofSeconds(1);
        return Objects.requireNonNullElse(interval, byDefault);
    }

    boolean isUnattended() {
        return log || listen != null;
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
            throw new IllegalArgumentException("--verify-rate requires --verify-every");
        }
        if (verifyRate < 1) {
            throw new IllegalArgumentException("--verify-rate must be positive, but was " + verifyRate);
        }
        return verifyRate;
    }
}
