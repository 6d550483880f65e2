package dev.lockstep.sync.internal.transfer.source;

import dev.lockstep.sync.internal.transfer.server.PsyncName;
import java.time.Duration;
import java.util.function.LongSupplier;

/**
 * The settings of a replication connection to a source.
 *
 * @param clientName the name in {@code CLIENT LIST}
 * @param hideFromSentinel whether to announce an invalid port, so that sentinels do not list the connection as a replica
 * @param ackInterval the time between two REPLCONF ACK
 * @param idleTimeout after how long without a byte a server counts as dead. A primary sends something every
 *     {@code repl-ping-replica-period}, 10 s unless changed.
 * @param initialBackoff the wait before the first reconnect; it doubles with each further failure
 * @param maxBackoff the longest wait before a reconnect
 * @param psyncName the name under which the servers offer PSYNC
 */
public record SourceSettings(
        String clientName,
        boolean hideFromSentinel,
        Duration ackInterval,
        Duration idleTimeout,
        Duration initialBackoff,
        Duration maxBackoff,
        LongSupplier wallClockMillis,
        PsyncName psyncName) {

    public static SourceSettings of(
            String clientName, boolean hideFromSentinel, LongSupplier wallClockMillis, PsyncName psyncName) {
        return new SourceSettings(
                clientName,
                hideFromSentinel,
                Duration.ofSeconds(1),
                Duration.ofSeconds(60),
                Duration.ofMillis(100),
                Duration.ofSeconds(5),
                wallClockMillis,
                psyncName);
    }
}
