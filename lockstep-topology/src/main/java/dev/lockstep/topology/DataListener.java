package dev.lockstep.topology;

import java.time.Duration;

/** Takes what the primaries of a {@link TopologyMonitor} say about their data. The monitor's thread calls it, so it must not block. */
public interface DataListener {

    /** The time between two questions to a primary. A new primary, and one on a new connection, is asked at once. */
    Duration interval();

    /**
     * Takes one answer.
     *
     * @param info one reply to {@code INFO}, with the sections keyspace and commandstats if the server has them; empty if it refuses
     */
    void answered(NodeAddress primary, String info);
}
