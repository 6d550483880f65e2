package dev.lockstep.spring.internal.support;

import org.jspecify.annotations.Nullable;
import org.springframework.boot.diagnostics.AbstractFailureAnalyzer;
import org.springframework.boot.diagnostics.FailureAnalysis;
import org.springframework.core.env.Environment;
import org.springframework.util.StringUtils;

/** Builds the exceptions that fail an application's start. Each names the way out for a context that needs no Lockstep, such as a test's. */
public final class StartupFailures {

    private static final String ADVICE = "To start without Lockstep, as in a test, set lockstep.enabled=false";

    private StartupFailures() {}

    static final class Failure extends IllegalStateException {
        Failure(String message, @Nullable Throwable cause) {
            super(message, cause);
        }
    }

    /** Makes Spring Boot end its log with the message, instead of with a stack trace. */
    static final class Analyzer extends AbstractFailureAnalyzer<Failure> {
        @Override
        protected FailureAnalysis analyze(Throwable rootFailure, Failure failure) {
            return new FailureAnalysis(failure.getMessage(), null, failure);
        }
    }

    public static IllegalStateException of(String message) {
        return of(message, null);
    }

    public static IllegalStateException of(String message, @Nullable Throwable cause) {
        return new Failure(withAdvice(message), cause);
    }

    /** A message of several lines may end with SQL to paste, so the advice then gets its own line. */
    public static String withAdvice(String message) {
        String text = message.stripTrailing();
        if (text.contains("lockstep.enabled=false")) {
            return message;
        }
        return text.contains("\n")
                ? text + "\n" + ADVICE
                : StringUtils.trimTrailingCharacter(text, '.') + ". " + ADVICE;
    }

    /** Whether the application has asked for no caches at all, as Spring Boot's test slices do. */
    public static boolean isCachingOff(Environment environment) {
        return "none"
                .equalsIgnoreCase(
                        environment.getProperty("spring.cache.type", "").strip());
    }
}
