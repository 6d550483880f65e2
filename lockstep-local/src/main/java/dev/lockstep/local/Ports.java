package dev.lockstep.local;

/**
 * The ports of one server. With a proxy, the announced ports are the proxy's. Without one, they are the server's own.
 *
 * @param announced the port that is announced to clients and other servers
 * @param direct where the process itself listens
 * @param announcedBus the bus port that is announced to other cluster nodes; 0 outside a cluster
 * @param directBus the bus port on which the process itself listens; 0 outside a cluster
 */
record Ports(int announced, int direct, int announcedBus, int directBus) {}
