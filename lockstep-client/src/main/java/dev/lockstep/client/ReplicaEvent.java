package dev.lockstep.client;

import dev.lockstep.topology.NodeAddress;

/**
 * A replica that has become available or unavailable for reads.
 *
 * @param shard the shard's name
 * @param replica the replica's address
 */
public record ReplicaEvent(String shard, NodeAddress replica) {}
