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
 * Holds the bytes between one pod and all servers of a deployment, until it is healed.
 *
 * <p>All pods share one link to each server, so this asks the pod which connections are its own. A new connection may carry bytes for
 * the moment until it is found.
 */
final class RedisCut {
    private static final long LOOK_NANOS = 1_000_000;

    private final LocalDeployment deployment;
    private final Pod<CacheProgram, ?> pod;
    private final Set<LinkConnection> seen = new HashSet<>();
    private final List<LinkConnection> held = new ArrayList<>();
    private final CompletableFuture<Void> watching;
    private volatile boolean healed;

    RedisCut(LocalDeployment deployment, Pod<CacheProgram, ?> pod) {
        this.deployment = deployment;
        this.pod = pod;
        holdNew();
        watching = CompletableFuture.runAsync(
                () -> {
                    while (!healed) {
                        LockSupport.parkNanos(LOOK_NANOS);
                        holdNew();
                    }
                },
                task -> new Thread(task, "drill-redis-cut").start());
    }

    private void holdNew() {
        List<LinkConnection> fresh = deployment.servers().stream()
                .flatMap(server -> deployment.clientLink(server).connections().stream())
                .filter(connection -> !seen.contains(connection))
                .toList();
        if (fresh.isEmpty()) {
            return;
        }
        seen.addAll(fresh);
        Set<Integer> ports = Waiter.join(pod.order(CacheProgram::redisPorts));
        for (LinkConnection connection : fresh) {
            if (ports.contains(connection.callerPort())) {
                connection.hold();
                held.add(connection);
            }
        }
    }

    /** What was held arrives. */
    void heal() {
        healed = true;
        Waiter.join(watching);
        held.forEach(LinkConnection::release);
    }
}
