package dev.lockstep.topology.internal;

import dev.lockstep.topology.Message;
import org.jspecify.annotations.Nullable;

/** Detects and describes that this process has run out of heap or direct memory. */
public final class OutOfMemory {

    private static final long MIN_SUGGESTED_MEGABYTES = 1_024;

    private OutOfMemory() {}

    /** The error among the failure and its causes; null if there is none. */
    public static @Nullable OutOfMemoryError find(@Nullable Throwable failure) {
        return Causes.find(failure, OutOfMemoryError.class);
    }

    /** What happened, and what to do. The limit of direct memory follows that of the heap, unless an option sets it. */
    public static Message describe(OutOfMemoryError error) {
        long megabytes = Runtime.getRuntime().maxMemory() >> 20;
        return Message.of(
                "topology.out-of-memory",
                Long.toString(megabytes),
                Causes.message(error),
                Long.toString(Math.max(MIN_SUGGESTED_MEGABYTES, 4 * megabytes)));
    }
}
