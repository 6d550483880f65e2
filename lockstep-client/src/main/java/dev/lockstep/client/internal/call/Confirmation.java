package dev.lockstep.client.internal.call;

import dev.lockstep.client.internal.runtime.Durations;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * How many replicas must confirm a write: the inside of the public class {@code Durability}.
 *
 * @param timeout how long the write waits for them after the primary's reply; null for the rest of the call's time
 */
public record Confirmation(int replicas, @Nullable Duration timeout) {

    /** The number that stands for all replicas. */
    public static final int ALL = Integer.MAX_VALUE;

    public static final Confirmation NONE = new Confirmation(0, null);

    long timeoutNanos() {
        return timeout == null ? Long.MAX_VALUE : timeout.toNanos();
    }

    @Override
    public String toString() {
        String who = replicas == 0 ? "none" : replicas == ALL ? "allReplicas" : "replicas(" + replicas + ")";
        return who + (timeout == null ? "" : " within " + Durations.text(timeout.toNanos()));
    }
}
