package dev.lockstep.topology;

/**
 * The {@code CLUSTER NODES} reply of a node that answers now.
 *
 * @param asked the address under which it was asked
 * @param askedAt when, in nanoseconds of the watcher's clock
 */
record ClusterReply(NodeAddress asked, ClusterNodes map, long askedAt) {}
