/**
 * Sends calls to a shard's primary in order, and queues them during a failover. {@code LaneDecision} and {@code LossOutcome} are the pure
 * decision logic, and {@code PrimaryLane} carries it out. Independent of replicas and other shards.
 */
@NullMarked
package dev.lockstep.client.internal.primary;

import org.jspecify.annotations.NullMarked;
