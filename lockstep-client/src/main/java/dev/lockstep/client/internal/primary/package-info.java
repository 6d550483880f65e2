/**
 * Sends calls to the primary in order, and holds them during a failover. {@code LaneDecision} and {@code LossOutcome} decide, and
 * {@code PrimaryLane} acts. Knows nothing of replicas or of other shards.
 */
@NullMarked
package dev.lockstep.client.internal.primary;

import org.jspecify.annotations.NullMarked;
