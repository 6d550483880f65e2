package dev.lockstep.topology.internal.probe;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import java.time.Duration;

/**
 * The result of one poll of a data node by a {@code TopologyMonitor}.
 *
 * @param changes the node's {@code rdb_changes_since_last_save}, which only data writes increase. It is fetched only while the shard's
 *     primary is missing or suspected of failure; else it is -1
 * @param took the time since the poll was sent
 */
public record NodeReport(NodeAddress address, ReplicationInfo info, long changes, Duration took) {}
