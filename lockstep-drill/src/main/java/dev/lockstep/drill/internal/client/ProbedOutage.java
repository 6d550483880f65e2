package dev.lockstep.drill.internal.client;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What {@link AvailabilityProbe} recorded while a shard had no reachable primary. Times are nanoseconds since the drill began.
 *
 * @param fromNanos a moment just after the fault began
 * @param replicaCheckTimesNanos in order, the start of each check in which all replicas answered a read, were still replicas, and had everything
 *     that the client had seen before the fault
 */
record ProbedOutage(int shard, long fromNanos, List<Long> replicaCheckTimesNanos, List<Read> reads) {

    /**
     * One read during the outage.
     *
     * @param description how the read was routed, and whether its key exists
     * @param failure what went wrong; null if the read returned the key's value
     */
    record Read(
            String description,
            long invokedNanos,
            long returnedNanos,
            @Nullable String failure,
            boolean wrongValue) {}

    ProbedOutage {
        replicaCheckTimesNanos = List.copyOf(replicaCheckTimesNanos);
        reads = List.copyOf(reads);
    }
}
