package dev.lockstep.drill.internal.network;

import dev.lockstep.drill.internal.faults.Daemons;
import dev.lockstep.drill.internal.faults.PrimaryChange;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;

/** Three hosts, each with Redis and a sentinel, which announce host names. It polls the servers to see every failover. Thread-safe. */
final class SentinelGroup {
    private static final long POLL_INTERVAL_NANOS = 50_000_000;

    final List<Server> servers = new ArrayList<>();
    private final String name;
    private final boolean tls;
    private final long originNanos;
    private final List<PrimaryChange> changes = new CopyOnWriteArrayList<>();
    private volatile Server primary;

    /** @param originNanos the {@link System#nanoTime} from which the times of failovers count */
    SentinelGroup(Network network, String name, long originNanos) throws InterruptedException {
        this.name = name;
        this.tls = network.tls;
        this.originNanos = originNanos;
        for (int i = 1; i <= 3; i++) {
            servers.add(new Server(network.addHost(name + i), tls).start(i == 1 ? null : servers.get(0)));
        }
        primary = servers.get(0);
        // Sentinels that start earlier take 10 s to find the replicas.
        Network.WAITER.await(this::isReplicating, Network.START_TIMEOUT, "the replicas of " + name + " are in sync");
        servers.forEach(server -> server.startSentinel(name, primary));
        Daemons.start("poll-" + name, this::poll);
    }

    String uri() {
        return (tls ? "rediss" : "redis") + "-sentinel://:" + Network.PASSWORD + "@"
                + servers.stream()
                        .map(server -> server.host.dnsName() + ":26379")
                        .collect(Collectors.joining(","))
                + "?sentinelMasterId=" + name + (tls ? "&caFile=" + Network.CERTIFICATE : "");
    }

    /** The server that was promoted last, even if it is off. */
    Server primary() {
        return primary;
    }

    List<Host> hosts() {
        return servers.stream().map(server -> server.host).toList();
    }

    List<PrimaryChange> changes() {
        return List.copyOf(changes);
    }

    /** Returns the {@link System#nanoTime} at which the successor was first seen as a primary. */
    long awaitFailoverFrom(Server old) throws InterruptedException {
        Network.WAITER.await(() -> primary != old, Network.START_TIMEOUT, "the sentinels replace " + old.host);
        return originNanos + changes.get(changes.size() - 1).latestNanos();
    }

    /** Boots the hosts that are off, and waits until the group could fail over again. */
    void recover() throws InterruptedException {
        for (Server server : servers) {
            if (!server.isOn()) {
                server.host.powerOn();
                server.start(primary).startSentinel(name, primary);
            }
        }
        Network.WAITER.await(
                () -> isReplicating() && servers.stream().allMatch(this::hasReadySentinel),
                Network.START_TIMEOUT,
                name + " has one primary, and its sentinels see all servers");
    }

    private boolean isReplicating() {
        return servers.stream()
                .filter(server -> server != primary)
                .map(server -> server.redis().info("replication"))
                .allMatch(info -> Server.field(info, "master_host").equals(primary.host.dnsName())
                        && Server.field(info, "master_link_status").equals("up"));
    }

    private boolean hasReadySentinel(Server server) {
        return server.askSentinel("sentinel get-master-addr-by-name " + name).startsWith(primary.host.dnsName())
                && server.askSentinel("sentinel replicas " + name).split("\nflags\nslave\n", -1).length == 3
                && server.askSentinel("sentinel sentinels " + name).split("\nflags\nsentinel\n", -1).length == 3;
    }

    private void poll() {
        Map<Server, Long> lastSeenAsReplicaNanos = new HashMap<>();
        while (true) {
            for (Server server : servers) {
                long askedNanos = System.nanoTime() - originNanos;
                String role;
                try {
                    role = Server.field(server.redis().info("replication"), "role");
                } catch (RuntimeException e) {
                    continue; // it is off, or a sentinel has just closed the connection
                }
                long nowNanos = System.nanoTime() - originNanos;
                if (role.equals("slave")) {
                    lastSeenAsReplicaNanos.put(server, askedNanos);
                    changes.replaceAll(change ->
                            change.oldPrimary().equals(server.host.name) ? change.withStepDownAt(nowNanos) : change);
                } else if (lastSeenAsReplicaNanos.containsKey(server)) {
                    changes.add(new PrimaryChange(
                            0, lastSeenAsReplicaNanos.remove(server), nowNanos, primary.host.name, server.host.name));
                    primary = server;
                }
            }
            LockSupport.parkNanos(POLL_INTERVAL_NANOS);
        }
    }
}
