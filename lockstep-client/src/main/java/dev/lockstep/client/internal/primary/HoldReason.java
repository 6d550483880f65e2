package dev.lockstep.client.internal.primary;

import dev.lockstep.client.internal.link.ShardContext;
import dev.lockstep.client.internal.primary.LaneDecision.State;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.IsolationAdvice;
import org.jspecify.annotations.Nullable;

/** Describes why calls are queued (held) instead of being sent to a shard's primary, as a clause for exceptions and health checks. */
final class HoldReason {

    private HoldReason() {}

    /**
     * Returns the reason.
     *
     * @param state the state of the connection to the primary; {@code SILENT} means no reply within the socket timeout
     * @param isolated whether calls wait because the primary may have been replaced behind a network partition
     * @param connectError why the last attempt to connect failed; empty if it has not
     */
    static String describe(
            ShardContext shard,
            State state,
            @Nullable NodeAddress primary,
            boolean isolated,
            @Nullable String proxyError,
            String connectError) {
        String name = "shard " + shard.name();
        if (primary == null) {
            return name + " had no primary" + shard.discoveryErrorSuffix();
        }
        String subject = "the primary of " + name + " (" + primary + ")";
        if (isolated) {
            return subject + " may have been cut off from its sentinels and replicas, and replaced. "
                    + IsolationAdvice.WAY_OUT;
        }
        return switch (state) {
            case OPEN -> subject + " was busy";
            case SILENT, BACKEND_DOWN ->
                subject + " did not respond" + (proxyError == null ? "" : " (proxy error: " + proxyError + ")");
            default ->
                connectError.isEmpty() && state == State.CONNECTING
                        ? "the connection to " + subject + " was not open yet"
                        : "no primary of " + name + " was reachable (last seen at " + primary
                                + (connectError.isEmpty() ? "" : "; connection error: " + connectError) + ")"
                                + shard.discoveryErrorSuffix();
        };
    }
}
