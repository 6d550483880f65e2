package dev.lockstep.topology.internal.decide;

import dev.lockstep.topology.NodeAddress;

/**
 * The {@code CLUSTER NODES} reply of a node that answers now.
 *
 * @param asked the address under which it was asked
 * @param askedAt when, in nanoseconds of the watcher's clock
 */
public record ClusterReply(NodeAddress asked, ClusterNodes map, long askedAt) {}
