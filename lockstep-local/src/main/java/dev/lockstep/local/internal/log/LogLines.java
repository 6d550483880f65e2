package dev.lockstep.local.internal.log;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import org.slf4j.LoggerFactory;
import org.slf4j.helpers.SubstituteLoggerFactory;

/** Collects what a class or a package logs until it is closed, also for other tests that run meanwhile. Thread-safe. */
public final class LogLines implements AutoCloseable {

    private final List<ILoggingEvent> events = new CopyOnWriteArrayList<>();
    private final AppenderBase<ILoggingEvent> appender = new AppenderBase<>() {
        @Override
        protected void append(ILoggingEvent event) {
            event.prepareForDeferredProcessing(); // captures the name of the logging thread now
            events.add(event);
        }
    };
    private final Logger logger;

    public LogLines(String loggerName) {
        // While another thread initializes SLF4J, it returns substitute loggers.
        for (int polls = 0; LoggerFactory.getILoggerFactory() instanceof SubstituteLoggerFactory; polls++) {
            if (polls == 100) {
                throw new IllegalStateException("SLF4J was not initialized within 10 s");
            }
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(100));
        }
        logger = (Logger) LoggerFactory.getLogger(loggerName);
        appender.start();
        logger.addAppender(appender);
    }

    public Stream<ILoggingEvent> events() {
        return events.stream();
    }

    public List<String> lines() {
        return events().map(ILoggingEvent::getFormattedMessage).toList();
    }

    /** The lines that have all these fragments. Here a line begins with its level, such as {@code WARN}. */
    public List<String> containing(String... fragments) {
        return events().map(event -> event.getLevel() + " " + event.getFormattedMessage())
                .filter(line -> Stream.of(fragments).allMatch(line::contains))
                .toList();
    }

    public boolean hasLineWith(String... fragments) {
        return lines().stream().anyMatch(line -> Stream.of(fragments).allMatch(line::contains));
    }

    @Override
    public void close() {
        logger.detachAppender(appender);
    }
}
