package dev.lockstep.drill.internal.client;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What {@link AvailabilityProbe} recorded while a shard had no reachable primary. Times are nanoseconds since the drill began.
 *
 * @param fromNanos a moment just after the fault began
 * @param replicaChecks in order, the start of each check in which all replicas answered a read, were still replicas, and had everything
 *     that the client had seen before the fault
 */
record ProbedOutage(int shard, long fromNanos, List<Long> replicaChecks, List<Read> reads) {

    /**
     * @param what its view and its kind of key
     * @param failure null if it returned the key's value
     */
    record Read(
            String what,
            long invoked,
            long returned,
            @Nullable String failure,
            boolean wrongValue) {}

    ProbedOutage {
        replicaChecks = List.copyOf(replicaChecks);
        reads = List.copyOf(reads);
    }
}
