package dev.lockstep.topology;

/** The primary that a sentinel names, or the slots' owner in the map of a Redis Cluster, with its configuration epoch. */
record NamedPrimary(NodeAddress primary, long epoch) {}
