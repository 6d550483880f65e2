package dev.lockstep.client.internal.link;

import dev.lockstep.topology.NodeAddress;
import java.util.concurrent.TimeUnit;

/**
 * Gives a silent connection the time that TCP needs after an outage of the network. New connections work at once then, but the kernel
 * doubles its pause with each retransmission, so an old one may stay silent for as long again as the outage has lasted. Not thread-safe.
 */
public final class RetransmissionWait {

    /** For the first retransmission timeout and a round trip. */
    private static final long MARGIN_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    /** How long the connection had been silent when its server was last unreachable. */
    private long outageNanos;

    /** Whether the server answers other connections, and has done so for long enough. Call it periodically while the silence lasts. */
    public boolean isOver(ShardContext shard, NodeAddress server, long silentNanos) {
        if (!shard.isReachable(server)) {
            outageNanos = silentNanos;
            return false;
        }
        return silentNanos >= Math.min(2 * outageNanos + MARGIN_NANOS, shard.keepAliveTimeoutNanos());
    }

    /** Call it when the silence has ended. */
    public void reset() {
        outageNanos = 0;
    }
}
