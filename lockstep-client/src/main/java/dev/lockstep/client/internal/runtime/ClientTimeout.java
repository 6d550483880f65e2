package dev.lockstep.client.internal.runtime;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.FailoverTiming;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** The timeout of calls whose view sets none. It follows the servers' configuration, unless the user has fixed it. Thread-safe. */
public final class ClientTimeout implements CallTimeout {

    /** For a slow election, and for connecting to the new primary and sending the held calls. */
    private static final long MARGIN_NANOS = TimeUnit.SECONDS.toNanos(10);

    /** When the configured timeout is raised to what a failover needs. */
    private enum Raise {
        NEVER,
        WHILE_FAILOVER_IS_POSSIBLE,
        ALWAYS
    }

    private final Environment environment;
    private final long configuredNanos;
    private final Raise raise;

    public ClientTimeout(
            Environment environment, @Nullable Boolean waitForFailover, @Nullable Duration withoutFailover) {
        Deployment deployment = environment.deployment();
        this.environment = environment;
        this.configuredNanos = (deployment.isTimeoutSet() || withoutFailover == null
                        ? deployment.timeout()
                        : withoutFailover)
                .toNanos();
        if (waitForFailover != null) {
            raise = waitForFailover ? Raise.ALWAYS : Raise.NEVER;
        } else if (deployment.isTimeoutSet()) {
            raise = Raise.NEVER;
        } else {
            raise = withoutFailover == null ? Raise.ALWAYS : Raise.WHILE_FAILOVER_IS_POSSIBLE;
        }
    }

    @Override
    public long nanos() {
        if (raise == Raise.NEVER || (raise == Raise.WHILE_FAILOVER_IS_POSSIBLE && isOneAddress())) {
            return configuredNanos;
        }
        FailoverTiming timing =
                Objects.requireNonNullElse(environment.topology().failoverTiming(), FailoverTiming.SENTINEL_DEFAULT);
        return Math.max(configuredNanos, timing.expectedDuration().toNanos() + MARGIN_NANOS);
    }

    private boolean isOneAddress() {
        return environment.deployment().mode() == Deployment.Mode.STANDALONE
                && environment.topology().slotCount() == 0;
    }

    @Override
    public long nanos(long blockNanos) {
        return nanos() + blockNanos;
    }

    @Override
    public boolean dependsOnFailover() {
        return raise == Raise.WHILE_FAILOVER_IS_POSSIBLE;
    }

    /** How long a call waits once no replica can be promoted, if it {@link #dependsOnFailover}. */
    public long withoutFailoverNanos() {
        return configuredNanos;
    }
}
