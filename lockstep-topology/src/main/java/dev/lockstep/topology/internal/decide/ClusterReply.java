package dev.lockstep.topology.internal.decide;

import dev.lockstep.topology.NodeAddress;

/**
 * The {@code CLUSTER NODES} reply of a currently reachable node.
 *
 * @param polledAddress the address to which the command was sent
 * @param polledAtNanos when it was sent, by the watcher's monotonic clock
 */
public record ClusterReply(NodeAddress polledAddress, ClusterNodes slotMap, long polledAtNanos) {}
