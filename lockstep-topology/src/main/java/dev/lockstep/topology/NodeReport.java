package dev.lockstep.topology;

import java.time.Duration;

/**
 * One answer of a data node, as a {@link TopologyMonitor} gets it.
 *
 * @param changes the node's count of changes since its last save, which only writes of data raise. A monitor asks for it while the
 *     shard's primary is missing or suspected; else it is -1
 * @param took the time since the question was sent
 */
public record NodeReport(NodeAddress address, ReplicationInfo info, long changes, Duration took) {}
