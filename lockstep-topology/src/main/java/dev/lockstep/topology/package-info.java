/**
 * Observes, verifies and publishes each shard's primary and replicas, with their replication IDs and offsets.
 *
 * <p>Start with {@link dev.lockstep.topology.Topology}, the immutable model, and {@code TopologyWatcher}, the loop that keeps it up to
 * date. A node is published as a primary only after it has reported that role itself, and a newer primary is preferred to an older one.
 * There is no guarantee that the node is still the primary when a command reaches it.
 *
 * <p>The implementation is in the packages below {@code internal}.
 */
@NullMarked
package dev.lockstep.topology;

import org.jspecify.annotations.NullMarked;
