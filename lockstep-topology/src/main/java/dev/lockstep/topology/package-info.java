/**
 * Observes, verifies and publishes each shard's primary and replicas, with their histories and offsets.
 *
 * <p>Starting points: {@link dev.lockstep.topology.Topology}, the immutable model; {@code TopologyWatcher}, the loop that keeps it up to
 * date. Promise: a node is called primary only after it said so itself, and a newer primary is never exchanged for an older one. Not
 * promised: that a node which just said so is still primary when you speak to it.
 *
 * <p>The package has three parts, beside the settings in {@link dev.lockstep.topology.Deployment}:
 *
 * <ul>
 *   <li>Observing polls the servers and decides. It begins at {@code TopologyWatcher}: the {@code …Probe} classes ask, and {@code
 *       PrimaryDecision} and {@code SlotDecision} decide.
 *   <li>A switchover changes a primary on purpose. It begins at {@link dev.lockstep.topology.Switchover}, and goes on in {@code
 *       SentinelSwitchover} or {@code ClusterSwitchover}.
 *   <li>TLS reads keys and certificates. It begins at {@code TlsFiles}, which uses {@code PrivateKeys}, {@code Pem} and {@code Der}.
 * </ul>
 */
@NullMarked
package dev.lockstep.topology;

import org.jspecify.annotations.NullMarked;
