package dev.lockstep.client;

import dev.lockstep.topology.NodeAddress;
import java.time.Duration;

/**
 * A change of a shard's primary.
 *
 * @param shard the shard's name, such as {@code mymaster}
 * @param from the former primary
 * @param to the new primary; the same address if the server was restarted or promoted again, or the address has moved to another
 * @param outage how long Lockstep held the shard's calls
 */
public record Failover(String shard, NodeAddress from, NodeAddress to, Duration outage) {}
