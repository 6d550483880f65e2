package dev.lockstep.client.internal.runtime;

/** How long the calls of a view may take. */
@FunctionalInterface
public interface CallTimeout {

    /** The timeout that a new call gets now. */
    long nanos();

    /** The same for a command that waits in the server for up to {@code blockNanos}. */
    default long nanos(long blockNanos) {
        return nanos();
    }

    /** Whether a call ends sooner while no replica can be promoted; see {@link ClientTimeout#withoutFailoverNanos}. */
    default boolean dependsOnFailover() {
        return false;
    }

    /** The timeout of a call that has been queued, and has this much time left. */
    default CallTimeout remainder(long nanos) {
        return new Remainder(nanos, dependsOnFailover());
    }

    /** What is left of a call's timeout. */
    record Remainder(long nanos, boolean dependsOnFailover) implements CallTimeout {}
}
