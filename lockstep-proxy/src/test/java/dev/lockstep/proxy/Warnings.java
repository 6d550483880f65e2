package dev.lockstep.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.spi.ILoggingEvent;
import dev.lockstep.local.internal.log.LogLines;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.awaitility.Awaitility;

/** The warnings that all proxies of the JVM log while this is open. */
final class Warnings implements AutoCloseable {
    private final LogLines log = new LogLines("dev.lockstep.proxy");

    List<String> lines() {
        return log.events()
                .filter(event -> event.getLevel().isGreaterOrEqual(Level.WARN))
                .map(ILoggingEvent::getFormattedMessage)
                .toList();
    }

    /** Waits for a line with all these parts, and returns it. */
    String await(String... parts) {
        Awaitility.await()
                .atMost(Duration.ofSeconds(60))
                .untilAsserted(() ->
                        assertThat(lines()).anySatisfy(line -> assertThat(line).contains(parts)));
        return lines().stream()
                .filter(line -> Stream.of(parts).allMatch(line::contains))
                .findFirst()
                .orElseThrow();
    }

    @Override
    public void close() {
        log.close();
    }
}
