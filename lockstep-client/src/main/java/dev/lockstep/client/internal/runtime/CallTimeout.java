package dev.lockstep.client.internal.runtime;

import dev.lockstep.topology.FailoverTiming;
import dev.lockstep.topology.internal.Durations;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The timeout of calls whose view sets none. With {@code waitForFailover}, it follows the servers' configuration. Thread-safe. */
public final class CallTimeout {

    private static final Logger log = LoggerFactory.getLogger(CallTimeout.class);

    /** For a slow election, and for connecting to the new primary and sending the held calls. */
    private static final long MARGIN_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final Environment environment;
    private final long configuredNanos;
    private final boolean waitForFailover;
    private final AtomicBoolean warned = new AtomicBoolean();

    public CallTimeout(Environment environment, boolean waitForFailover) {
        this.environment = environment;
        this.configuredNanos = environment.deployment().timeout().toNanos();
        this.waitForFailover = waitForFailover;
    }

    public long nanos() {
        if (!waitForFailover) {
            return configuredNanos;
        }
        FailoverTiming timing =
                Objects.requireNonNullElse(environment.topology().failoverTiming(), FailoverTiming.SENTINEL_DEFAULT);
        return Math.max(configuredNanos, timing.expectedDuration().toNanos() + MARGIN_NANOS);
    }

    /** Warns once, as soon as it is known that calls would time out before a failover ends. */
    public void warnIfShorterThanFailover() {
        FailoverTiming timing = environment.topology().failoverTiming();
        if (waitForFailover || timing == null || timing.expectedDuration().toNanos() <= configuredNanos) {
            return;
        }
        boolean canFailOver = environment.topology().current().shards().stream()
                .anyMatch(shard -> !shard.replicas().isEmpty());
        if (canFailOver && warned.compareAndSet(false, true)) {
            log.warn(
                    "{}: a failover takes about {} s ({} is {}), but calls time out after {}, so they may fail during"
                            + " a failover. To let them wait,"
                            + " set lockstep.wait-for-failover=true with Spring Boot, or waitForFailover(true) on"
                            + " Lockstep.builder. In a web server, also limit the blocked threads with"
                            + " lockstep.max-waiting-threads=50 or maxWaitingThreads(50)",
                    environment.deployment(),
                    timing.expectedDuration().plusMillis(999).toSeconds(),
                    timing.setting(),
                    timing.detectionTimeout().toMillis(),
                    Durations.format(configuredNanos));
        }
    }
}
