package dev.lockstep.drill.internal.database;

import dev.lockstep.drill.internal.faults.Pod;
import dev.lockstep.drill.internal.faults.Waiter;
import dev.lockstep.local.LinkConnection;
import dev.lockstep.local.LocalDeployment;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;

/**
 * A network partition between one pod and all Redis servers: the proxies hold back its traffic until the partition is healed.
 *
 * <p>All pods share the proxy of each server, so this class queries the pod for the local ports of its connections. A new connection may
 * carry traffic briefly until it is detected.
 */
final class PodRedisPartition {
    private static final long POLL_INTERVAL_NANOS = 1_000_000;

    private final LocalDeployment deployment;
    private final Pod<CacheProgram, ?> pod;
    private final Set<LinkConnection> seen = new HashSet<>();
    private final List<LinkConnection> held = new ArrayList<>();
    private final CompletableFuture<Void> pollTask;
    private volatile boolean healed;

    PodRedisPartition(LocalDeployment deployment, Pod<CacheProgram, ?> pod) {
        this.deployment = deployment;
        this.pod = pod;
        holdNewConnections();
        pollTask = CompletableFuture.runAsync(
                () -> {
                    while (!healed) {
                        LockSupport.parkNanos(POLL_INTERVAL_NANOS);
                        holdNewConnections();
                    }
                },
                Thread.ofPlatform().name("drill-redis-cut")::start);
    }

    private void holdNewConnections() {
        List<LinkConnection> newConnections = deployment.servers().stream()
                .flatMap(server -> deployment.clientLink(server).connections().stream())
                .filter(connection -> !seen.contains(connection))
                .toList();
        if (newConnections.isEmpty()) {
            return;
        }
        seen.addAll(newConnections);
        Set<Integer> ports = Waiter.join(pod.submit(CacheProgram::redisPorts));
        for (LinkConnection connection : newConnections) {
            if (ports.contains(connection.callerPort())) {
                connection.hold();
                held.add(connection);
            }
        }
    }

    /** Ends the partition, and delivers the traffic that was held back. */
    void heal() {
        healed = true;
        Waiter.join(pollTask);
        held.forEach(LinkConnection::release);
    }
}
