package dev.lockstep.drill;

import java.util.List;

/** Receives the progress of a drill, on the thread that runs the drill. Times are nanoseconds since the first call. */
public interface DrillListener {

    /** A new phase begins, such as {@code starting servers}. */
    default void onPhase(String what) {}

    /** A fault was injected, or the deployment has recovered from one. */
    default void onFault(long atNanos, String what) {}

    /** Called about once a second while the workload runs. */
    default void onProgress(Progress progress) {}

    /**
     * Called about once a second during a copy drill.
     *
     * @param how the state of the copy, in words
     * @param writesPerSecond what the source acknowledged
     */
    default void onCopy(long atNanos, String how, long writesPerSecond) {}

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
     * What one client did since the last report.
     *
     * @param perSecond successful calls per second
     * @param failed calls that ended with an exception
     * @param unconfirmed how many of those are writes as in {@link Figures#unconfirmed}
     */
    record Calls(String client, long perSecond, long failed, long unconfirmed) {

        /** For a client that makes no durable writes. */
        public Calls(String client, long perSecond, long failed) {
            this(client, perSecond, failed, 0);
        }

        /** The failed calls, without durable writes that were only unconfirmed. */
        public long callsFailed() {
            return failed - unconfirmed;
        }
    }
}
