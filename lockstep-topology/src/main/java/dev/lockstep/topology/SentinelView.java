package dev.lockstep.topology;

import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One sentinel and its last answer.
 *
 * @param address where this process reaches it
 * @param reachable whether it answered its last poll in time
 * @param problem why its answer does not count, for people; null if it does
 * @param primary the address that it names, after address translation; null until it has named one
 * @param configEpoch the epoch of that configuration, greater for newer ones; -1 until it has named one
 * @param flags its opinion of the primary such as {@code master,s_down}; empty until it has named one
 * @param replicas how many replicas it knows
 * @param otherSentinels how many other sentinels it knows
 * @param polled false while its first poll is pending
 * @param problemMessage <b>Internal:</b> {@code problem} in a form that can be translated
 */
public record SentinelView(
        NodeAddress address,
        boolean reachable,
        @Nullable String problem,
        @Nullable NodeAddress primary,
        long configEpoch,
        String flags,
        int replicas,
        int otherSentinels,
        boolean polled,
        @Nullable Message problemMessage) {

    /** Whether at least one poll has completed, successfully or not. */
    public boolean wasProbed() {
        return reachable || polled;
    }

    /** Ignores the message, which only restates the problem. */
    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof SentinelView view && comparedFields().equals(view.comparedFields());
    }

    @Override
    public int hashCode() {
        return comparedFields().hashCode();
    }

    private List<@Nullable Object> comparedFields() {
        return Arrays.<@Nullable Object>asList(
                address, reachable, problem, primary, configEpoch, flags, replicas, otherSentinels, polled);
    }
}
