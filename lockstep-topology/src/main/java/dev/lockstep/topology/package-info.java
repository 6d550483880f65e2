/**
 * Observes, verifies and publishes each shard's primary and replicas, with their histories and offsets.
 *
 * <p>Starting points: {@link dev.lockstep.topology.Topology}, the immutable model; {@code TopologyWatcher}, the loop that keeps it up to
 * date. Promise: a node is called primary only after it said so itself, and a newer primary is never exchanged for an older one. Not
 * promised: that a node which just said so is still primary when you speak to it.
 *
 * <p>This package is the API. The implementation is in the packages below {@code internal}, which any release may change.
 */
@NullMarked
package dev.lockstep.topology;

import org.jspecify.annotations.NullMarked;
