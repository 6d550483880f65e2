package dev.lockstep.drill;

import java.util.List;

/** Receives the progress of a drill, on the thread that runs the drill. Times are nanoseconds since the first call. */
public interface DrillListener {

    /** A new phase begins, such as {@code starting servers}. */
    default void onPhase(String description) {}

    /** A fault was injected, or the deployment has recovered from one. */
    default void onFault(long atNanos, String description) {}

    /** Called about once a second while the workload runs. */
    default void onProgress(Progress progress) {}

    /**
     * Called about once a second during a copy drill.
     *
     * @param state a description of the copy's state
     * @param writesPerSecond the rate of writes that the source acknowledged
     */
    default void onCopy(long atNanos, String state, long writesPerSecond) {}

    /**
     * The current state of the workload.
     *
     * @param primaries the name of each shard's primary, or {@code none}
     */
    record Progress(long atNanos, long lengthNanos, List<String> primaries, List<Calls> clients) {
        public Progress {
            primaries = List.copyOf(primaries);
            clients = List.copyOf(clients);
        }
    }

    /**
     * The calls of one client since the last report.
     *
     * @param perSecond successful calls per second
     * @param failed all calls that ended with an exception, including {@code unconfirmed}
     * @param unconfirmed durable writes that were executed, but that too few replicas confirmed in time
     */
    record Calls(String client, long perSecond, long failed, long unconfirmed) {

        /** The failed calls, without durable writes that were only unconfirmed. */
        public long callsFailed() {
            return failed - unconfirmed;
        }
    }
}
