package dev.lockstep.local;

/**
 * The ports of one server. With a proxy, the announced ports are the proxy's. Without one, they are the server's own.
 *
 * @param told the port that is announced to clients and other servers
 * @param own where the process itself listens
 * @param toldBus the bus port that is announced to other cluster nodes; 0 outside a cluster
 * @param ownBus the bus port on which the process itself listens; 0 outside a cluster
 */
record Ports(int told, int own, int toldBus, int ownBus) {}
