package dev.lockstep.proxy;

import dev.lockstep.topology.NodeAddress;
import org.jspecify.annotations.Nullable;

/**
 * A snapshot of a running proxy.
 *
 * @param primary where new connections go; null while they wait
 * @param ready whether a load balancer should send clients. It stays true in a failover, for as long as connections may wait
 * @param connections the open client connections, including those that wait
 * @param waiting the connections that wait for a primary
 * @param waitingBytes what they have sent
 * @param accepted the connections since the start
 * @param refused those of them that never reached a primary
 * @param primaryChanges how often another server process has become the primary
 */
public record ProxyStatus(
        @Nullable NodeAddress primary,
        boolean ready,
        int connections,
        int waiting,
        long waitingBytes,
        long accepted,
        long refused,
        long primaryChanges) {}
