package dev.lockstep.topology.internal;

import dev.lockstep.topology.Message;

/** The message for a process that has run out of heap or direct memory. */
public final class OutOfMemory {

    private static final long MIN_SUGGESTED_MEGABYTES = 1_024;

    private OutOfMemory() {}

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
