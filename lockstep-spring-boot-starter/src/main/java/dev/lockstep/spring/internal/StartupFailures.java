package dev.lockstep.spring.internal;

import org.springframework.core.env.Environment;
import org.springframework.util.StringUtils;

/** Builds the exceptions that fail an application's start. Each names the way out for a context that needs no Lockstep, such as a test's. */
public final class StartupFailures {

    private static final String ADVICE = "To start without Lockstep, as in a test, set lockstep.enabled=false";

    private StartupFailures() {}

    public static IllegalStateException of(String message) {
        return new IllegalStateException(withAdvice(message));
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
