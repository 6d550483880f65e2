package com.example.pair;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * How one request ended.
 *
 * @param failure the status and the names of the exceptions; null if the request succeeded
 */
record Response(
        Variant variant,
        RequestKind kind,
        long sentNanos,
        Duration latency,
        @Nullable String failure) {

    private static final Duration SLOW = Duration.ofMillis(1_500);

    boolean isFailedOrSlow() {
        return failure != null || latency.compareTo(SLOW) > 0;
    }

    /** Whether Lockstep failed a write that was sent and not answered, instead of repeating it. */
    boolean wasWriteInFlight() {
        return kind.isUnsafeToRepeat() && failure != null && failure.contains("OutcomeUnknownException");
    }
}
