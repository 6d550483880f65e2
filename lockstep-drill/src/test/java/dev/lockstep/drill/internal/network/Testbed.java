package dev.lockstep.drill.internal.network;

import dev.lockstep.drill.internal.faults.Daemons;
import dev.lockstep.drill.internal.network.ApplicationProgram.Client;
import io.lettuce.core.api.sync.RedisCommands;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongSupplier;

/**
 * Two Sentinel groups, and a host for each user of them: the client without epoll, the client with what the command ships, the proxy with
 * an application beside it, sync and backup. A producer that no fault touches gives them all something to receive.
 */
final class Testbed {
    static final int PROXY_PORT = 6400;
    private static final String CLOCK = "clock";
    private static final long PRODUCER_INTERVAL_NANOS = 200_000_000;

    final long originNanos = System.nanoTime();
    final SentinelGroup source;
    final SentinelGroup target;
    final Host proxy;
    final Host sync;
    final Host backup;
    final List<Application> applications;

    /** The hosts that run the product. */
    final List<Host> users;

    /** Whether the producer leaves out jobs and messages. */
    volatile boolean idle = true;

    private final Network network;
    private final Path jar;
    private final Process backupProcess;
    private volatile boolean stopped;

    Testbed(Network network, Path jar) throws InterruptedException {
        this.network = network;
        this.jar = jar;
        source = new SentinelGroup(network, "source", originNanos);
        target = new SentinelGroup(network, "target", originNanos);
        proxy = network.addHost("proxy");
        sync = network.addHost("sync");
        backup = network.addHost("backup");
        applications = List.of(
                Application.start(network.addHost("client-nio"), jar, false),
                Application.start(network.addHost("client-epoll"), jar, true),
                Application.start(proxy, jar, false));
        users = List.of(applications.get(0).host(), applications.get(1).host(), proxy, sync, backup);
        source.recover();
        target.recover();
        Daemons.start("producer", this::produce);

        // One after another, because JVMs that start together on two cores miss their connect timeouts.
        proxy.startLockstep(
                jar,
                "proxy " + source.uri() + " --bind 0.0.0.0 --port " + PROXY_PORT
                        + (network.tls ? " --tls-cert " + Network.CERTIFICATE + " --tls-key " + Network.KEY : ""));
        proxy.awaitListener(PROXY_PORT);
        sync.startLockstep(jar, "sync --log --from " + source.uri() + " --to " + target.uri());
        Network.WAITER.await(() -> copiedNanos() > originNanos, Network.START_TIMEOUT, "sync copies");
        backupProcess = backup.startLockstep(jar, "backup --log --dir backup --from " + source.uri());
        Network.WAITER.await(() -> backedUpNanos() > originNanos, Network.START_TIMEOUT, "backup records");
        long origin = originNanos;
        for (Application application : applications) {
            if (application.host() == proxy) {
                application.connect(Client.PLAIN, uriOf("127.0.0.1:" + PROXY_PORT));
            } else {
                application.connect(Client.LOCKSTEP, source.uri());
            }
            application.tell(ApplicationProgram::startWriter);
            application.tell(program -> program.startOthers(origin));
        }
        idle = false;
    }

    private String uriOf(String address) {
        return (network.tls ? "rediss://:" : "redis://:") + Network.PASSWORD + "@" + address;
    }

    /** Each value is the time at which it was sent. */
    private void produce() {
        while (!stopped) {
            try {
                RedisCommands<String, String> redis = source.primary().redis();
                String now = String.valueOf(System.nanoTime());
                redis.set(CLOCK, CLOCK + "=" + now + ";");
                if (!idle) {
                    redis.publish(ApplicationProgram.CHANNEL, now);
                    applications.forEach(each -> redis.rpush(ApplicationProgram.queueOf(each.host().name), now));
                }
            } catch (RuntimeException e) {
                // There is no primary.
            }
            LockSupport.parkNanos(PRODUCER_INTERVAL_NANOS);
        }
    }

    /** For everything that must keep working: the time of the latest thing that it has sent or received. */
    Map<String, LongSupplier> progress() {
        Map<String, LongSupplier> progress = new LinkedHashMap<>();
        for (Application application : applications) {
            List<ApplicationProgram.Progress> roles = application.pod().status();
            for (int i = 0; i < roles.size(); i++) {
                int index = i;
                progress.put(
                        application.host() + " " + roles.get(i).role(),
                        () -> application.pod().status().get(index).latestNanos());
            }
        }
        progress.put("sync", this::copiedNanos);
        progress.put("backup", this::backedUpNanos);
        return progress;
    }

    long copiedNanos() {
        return timeIn(String.valueOf(target.primary().redis().get(CLOCK)));
    }

    /** A backup keeps the stream of writes as it came. */
    private long backedUpNanos() {
        return timeIn(Network.run("find " + backup.folder + " -type f -mmin -1 -exec tail -qc 100k {} + | grep -ao '"
                + CLOCK + "=[0-9]*;' | sort -V | tail -n 1"));
    }

    private static long timeIn(String clock) {
        return clock.startsWith(CLOCK) ? Long.parseLong(clock.replaceAll("\\D", "")) : Long.MIN_VALUE;
    }

    List<Host.Connection> connectionsOfUsers() {
        List<Host.Connection> all = new ArrayList<>();
        users.forEach(host -> all.addAll(host.connections()));
        return all;
    }

    void stopProducer() {
        stopped = true;
    }

    /** Ends the backup, and restores this moment to a new server. */
    Server restore() throws InterruptedException {
        backup.startLockstep(jar, "backup --moment end --dir backup --from " + source.uri())
                .waitFor();
        backupProcess.destroy();
        backupProcess.waitFor();
        Server server = new Server(network.addHost("restored"), network.tls).start(null);
        String uri = uriOf(server.host.dnsName()) + (network.tls ? "?caFile=" + Network.CERTIFICATE : "");
        backup.startLockstep(jar, "restore backup --until end --to " + uri).waitFor();
        return server;
    }
}
