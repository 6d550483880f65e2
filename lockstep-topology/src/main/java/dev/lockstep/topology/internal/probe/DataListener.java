package dev.lockstep.topology.internal.probe;

import dev.lockstep.topology.NodeAddress;
import java.time.Duration;

/**
 * Receives the {@code INFO} replies with key counts that a {@code TopologyMonitor} periodically fetches from each primary.
 * Called on the monitor's thread, so it must not block.
 */
public interface DataListener {

    /** The polling interval. A new primary, or one on a new connection, is polled at once. */
    Duration interval();

    /**
     * Called with each reply.
     *
     * @param info the {@code INFO} text, with the sections keyspace and commandstats if the server has them; empty if it rejects the
     *     command
     */
    void answered(NodeAddress primary, String info);
}
