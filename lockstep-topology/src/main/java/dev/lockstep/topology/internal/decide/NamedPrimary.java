package dev.lockstep.topology.internal.decide;

import dev.lockstep.topology.NodeAddress;

/** The primary that a sentinel names, or the slots' owner in the map of a Redis Cluster, with its configuration epoch. */
public record NamedPrimary(NodeAddress primary, long epoch) {}
