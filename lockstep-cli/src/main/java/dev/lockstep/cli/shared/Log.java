package dev.lockstep.cli.shared;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.encoder.PatternLayoutEncoder;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.ConsoleAppender;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The command's log. By default it prints warnings on stderr, without stack traces. */
public final class Log {
    private static final String BRIEF_PATTERN = "lockstep: %replace(%msg){'(?s):?\\n.*', ''}%n%nopex"; // the first line
    private static final String VERBOSE_PATTERN = "%d{HH:mm:ss.SSS} %-5level %logger{0}: %msg%n%nopex";
    private static final String DEBUG_PATTERN = "%d{HH:mm:ss.SSS} %-5level [%thread] %logger: %msg%n";

    /** One line for each event, whatever a server or a user has put into the message. */
    private static final String SERVICE_PATTERN =
            "%d{yyyy-MM-dd'T'HH:mm:ss.SSSXXX} %-5level %replace(%msg){'\\s*[\\p{Cntrl}\\v]+\\s*', ' '}%n";

    /** The level that {@link #enableVerbose} has set. A drill hands this system property on to the JVM of its clients. */
    private static final String LEVEL_PROPERTY = "lockstep.log-level";

    private Log() {}

    /** Sets the log up at the start of the JVM. */
    public static void start(LoggerContext context) {
        String level = System.getProperty(LEVEL_PROPERTY);
        if (level != null) {
            installVerbose(context, Level.toLevel(level));
            return;
        }
        install(context, BRIEF_PATTERN, Level.WARN);
        // Each command reports an unreachable primary in its own way, and a drill kills primaries on purpose.
        context.getLogger("dev.lockstep.topology.ShardWatch").setLevel(Level.ERROR);
        // Only the plain Lettuce client that a drill runs for comparison uses this package, and the report shows its
        // failures.
        context.getLogger("io.lettuce.core.masterreplica").setLevel(Level.OFF);
    }

    /** Logs progress too. With {@code debug}, also logs details and stack traces. */
    static void enableVerbose(boolean debug) {
        LoggerContext context = (LoggerContext) LoggerFactory.getILoggerFactory();
        context.reset();
        Level level = debug ? Level.DEBUG : Level.INFO;
        System.setProperty(LEVEL_PROPERTY, level.toString());
        installVerbose(context, level);
    }

    private static void installVerbose(LoggerContext context, Level level) {
        install(context, level.equals(Level.DEBUG) ? DEBUG_PATTERN : VERBOSE_PATTERN, level);
    }

    /**
     * Turns the log into that of a service: each line has the date, the time and a level, and the command, {@code watch} and the proxy
     * also log their events. It keeps the levels of {@link #enableVerbose}.
     */
    static void useServiceFormat() {
        LoggerContext context = (LoggerContext) LoggerFactory.getILoggerFactory();
        boolean debug = context.getLogger("dev.lockstep").isDebugEnabled();
        context.getLogger(Logger.ROOT_LOGGER_NAME).detachAndStopAllAppenders();
        addStderrAppender(context, debug ? SERVICE_PATTERN : SERVICE_PATTERN + "%nopex");
        if (!debug) {
            context.getLogger("dev.lockstep.cli").setLevel(Level.INFO);
            context.getLogger("dev.lockstep.watch").setLevel(Level.INFO);
            context.getLogger("dev.lockstep.proxy").setLevel(Level.INFO);
        }
    }

    private static void install(LoggerContext context, String pattern, Level lockstepLevel) {
        addStderrAppender(context, pattern);
        context.getLogger(Logger.ROOT_LOGGER_NAME).setLevel(Level.ERROR);
        // The client of MySQL's binary log writes to the JDK's own log, several lines for each connection.
        java.util.logging.Logger.getLogger("").setLevel(java.util.logging.Level.SEVERE);
        context.getLogger("dev.lockstep").setLevel(lockstepLevel);
    }

    private static void addStderrAppender(LoggerContext context, String pattern) {
        PatternLayoutEncoder encoder = new PatternLayoutEncoder();
        encoder.setContext(context);
        encoder.setPattern(pattern);
        encoder.start();
        ConsoleAppender<ILoggingEvent> stderr = new ConsoleAppender<>() {
            @Override
            protected void subAppend(ILoggingEvent event) {
                ProgressDisplay.printAbove(() -> super.subAppend(event));
            }
        };
        stderr.setContext(context);
        stderr.setName("stderr");
        stderr.setTarget("System.err");
        stderr.setEncoder(encoder);
        stderr.start();
        context.getLogger(Logger.ROOT_LOGGER_NAME).addAppender(stderr);
    }
}
