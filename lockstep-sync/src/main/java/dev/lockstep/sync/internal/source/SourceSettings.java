package dev.lockstep.sync.internal.source;

import dev.lockstep.sync.internal.server.PsyncName;
import java.time.Duration;
import java.util.function.LongSupplier;

/**
 * The behaviour of a {@link PsyncSource} towards the servers.
 *
 * @param name what {@code CLIENT LIST} of the server shall show
 * @param hideFromSentinel whether the deployment is a Sentinel group: see {@link PsyncConnection}
 * @param acknowledge the time between two REPLCONF ACK
 * @param silence after how long without a byte a server counts as dead. A primary sends something every
 *     {@code repl-ping-replica-period}, 10 s unless changed.
 * @param firstDelay how long it waits after a failure before it connects again; each further time twice as long
 * @param lastDelay how long it waits at most
 * @param wallClock milliseconds since 1970
 * @param psync the name under which the servers offer PSYNC
 */
public record SourceSettings(
        String name,
        boolean hideFromSentinel,
        Duration acknowledge,
        Duration silence,
        Duration firstDelay,
        Duration lastDelay,
        LongSupplier wallClock,
        PsyncName psync) {

    public static SourceSettings of(String name, boolean hideFromSentinel, LongSupplier wallClock, PsyncName psync) {
        return new SourceSettings(
                name,
                hideFromSentinel,
                Duration.ofSeconds(1),
                Duration.ofSeconds(60),
                Duration.ofMillis(100),
                Duration.ofSeconds(5),
                wallClock,
                psync);
    }
}
