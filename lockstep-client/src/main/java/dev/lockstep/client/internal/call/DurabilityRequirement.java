package dev.lockstep.client.internal.call;

import dev.lockstep.topology.internal.Durations;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * How many replicas must confirm a write: the internal form of the public class {@code Durability}.
 *
 * @param timeout how long the write waits for them after the primary's reply; null for the rest of the call's timeout
 */
public record DurabilityRequirement(int replicas, @Nullable Duration timeout) {

    /** The number that stands for all replicas. */
    public static final int ALL = Integer.MAX_VALUE;

    public static final DurabilityRequirement NONE = new DurabilityRequirement(0, null);

    long timeoutNanos() {
        return timeout == null ? Long.MAX_VALUE : timeout.toNanos();
    }

    @Override
    public String toString() {
        String level = replicas == 0 ? "none" : replicas == ALL ? "allReplicas" : "replicas(" + replicas + ")";
        return level + (timeout == null ? "" : " within " + Durations.format(timeout.toNanos()));
    }
}
