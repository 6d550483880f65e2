package dev.lockstep.sync;

import static org.awaitility.Awaitility.await;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import org.slf4j.LoggerFactory;

/** Collects what a logger says, also for the tests that run at the same time. */
public final class LoggedLines extends AppenderBase<ILoggingEvent> implements AutoCloseable {

    private final List<String> lines = new CopyOnWriteArrayList<>();
    private final Logger logger;

    public LoggedLines(String name) {
        // While another thread sets SLF4J up, it hands out stand-ins.
        logger = (Logger) await().until(() -> LoggerFactory.getLogger(name), Logger.class::isInstance);
        start();
        logger.addAppender(this);
    }

    public boolean hasLineWith(String... words) {
        return lines.stream().anyMatch(line -> Stream.of(words).allMatch(line::contains));
    }

    @Override
    protected void append(ILoggingEvent event) {
        lines.add(event.getFormattedMessage());
    }

    @Override
    public void close() {
        logger.detachAppender(this);
    }
}
