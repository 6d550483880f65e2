package dev.lockstep.local;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;
import java.util.function.IntUnaryOperator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates and starts the servers of one local test deployment, each with its ports, configuration file and proxy. It owns what they share:
 * the folder, the certificates and the port reservations.
 */
final class ServerFactory implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ServerFactory.class);
    private static final int MAX_PORT_ATTEMPTS = 5;

    private final LocalRedis settings;
    private final ServerBinary binary;
    private final Path folder;
    private final ProcessReaper reaper;

    private final List<PortLease> leases = new CopyOnWriteArrayList<>();
    /** The announced ports that were not configured, and that a later deployment may reuse. */
    private final List<Integer> reusablePorts = new CopyOnWriteArrayList<>();
    /** The proxies that inject network faults; null if the deployment runs without proxies. */
    private final @Nullable Network network;

    private @Nullable Certificates certificates;

    ServerFactory(LocalRedis settings, ServerBinary binary, Path folder) {
        this.settings = settings;
        this.binary = binary;
        this.folder = folder;
        this.network = settings.links || settings.replicationLinks ? new Network(!settings.links) : null;
        this.reaper = new ProcessReaper(folder, settings.dir == null);
    }

    /** Creates the folder and everything else that the first server needs. */
    void open() {
        leaseFixedPorts();
        try {
            reaper.makeFolder();
        } catch (IOException e) {
            throw new LocalRedisException("Cannot create directory " + folder, e);
        }
        if (settings.sentinelOwner != null) {
            certificates = settings.sentinelOwner.certificates(); // the Sentinels trust no other authority
        } else if (settings.tls) {
            certificates = Certificates.createIn(folder.resolve("tls"));
        }
    }

    /** Reserves the configured ports before any server starts, so that no server picks one of them as a random free port. */
    private void leaseFixedPorts() {
        int count = settings.isCluster() ? settings.shards * (1 + settings.replicas) : Math.max(1, settings.sentinels);
        for (int i = 0; settings.port != 0 && i < count; i++) {
            lease(settings.port + i);
        }
    }

    LocalServer startNode(String name, int fixedPort, @Nullable LocalServer primary, Deadline deadline) {
        return startServer(name, fixedPort, deadline, ports -> nodeConf(name, ports, primary));
    }

    LocalServer startSentinel(String name, int fixedPort, LocalServer primary, Deadline deadline) {
        return startServer(name, fixedPort, deadline, ports -> sentinelConf(name, ports, primary));
    }

    /** Starts a server. If another process takes a randomly chosen port first, retries with a new port. */
    private LocalServer startServer(
            String name, int fixedPort, Deadline deadline, Function<Ports, ServerConfig> confForPorts) {
        for (int attempt = 1; ; attempt++) {
            LocalServer server = newServer(name, fixedPort, confForPorts);
            try {
                server.start(deadline);
                return server;
            } catch (LocalRedisException e) {
                String log = server.logTail(20);
                if (log.contains("Dynamic loading not supported")) {
                    throw new LocalRedisException(
                            binary.path() + " (" + binary.version()
                                    + ") cannot load modules because it is statically linked."
                                    + " Install a dynamically linked redis-server or valkey-server, and set"
                                    + " serverBin (--server-bin) to its path.",
                            e);
                }
                if (log.contains("tls-port") && log.contains("Bad directive")) {
                    throw new LocalRedisException(
                            binary.path() + " (" + binary.version() + ") was built without TLS."
                                    + " Set serverBin (--server-bin) to a build that supports TLS.",
                            e);
                }
                boolean portLost = fixedPort == 0 && log.contains("Address already in use");
                if (!portLost || attempt == MAX_PORT_ATTEMPTS) {
                    throw e;
                }
            }
        }
    }

    private LocalServer newServer(String name, int fixedPort, Function<Ports, ServerConfig> confForPorts) {
        boolean sentinel = name.startsWith("sentinel");
        Ports ports = allocatePorts(name, fixedPort);
        if (fixedPort == 0) {
            reusablePorts.add(ports.announced());
            if (binary.isBefore7()) {
                reusablePorts.add(ports.announcedBus()); // the data port is usable only together with it
            }
        }
        Login login = sentinel ? settings.sentinelLogin() : settings.login();
        // The endpoint holds the connection settings for this JVM's own commands to the server.
        Endpoint endpoint =
                new Endpoint(ports.direct(), login, certificates == null ? null : certificates.socketFactory());
        boolean fastPolling = sentinel && settings.quickDemotion && !binary.isBefore7();
        List<List<String>> startupCommands = fastPolling ? List.of(Sentinels.FAST_POLLING) : List.of();
        ServerSpec spec =
                new ServerSpec(name, ports, endpoint, folder.resolve(name), confForPorts.apply(ports), startupCommands);
        return new LocalServer(spec, binary, reaper, createProxies(name, ports));
    }

    /**
     * Reserves a server's ports. The process listens on the <em>direct</em> ports, and everybody else connects to the <em>announced</em>
     * ports. They are the same unless a proxy listens on the announced ports.
     *
     * @param fixedPort the data port to announce; 0 for any free port
     */
    private Ports allocatePorts(String name, int fixedPort) {
        // Before Redis 7.0, the cluster bus always listens at a fixed offset from the data port.
        if (settings.isCluster() && binary.isBefore7()) {
            if (network == null) {
                int port = leaseAnnounced(name, fixedPort, this::leaseWithBus);
                int busPort = port + PortLease.BUS_PORT_OFFSET;
                return new Ports(port, port, busPort, busPort);
            }
            int direct = leaseWithBus(0);
            return new Ports(
                    leaseAnnounced(name, fixedPort, this::lease), direct, lease(0), direct + PortLease.BUS_PORT_OFFSET);
        }
        int announced = leaseAnnounced(name, fixedPort, this::lease);
        int direct = network == null ? announced : lease(0);
        if (!settings.isCluster()) {
            return new Ports(announced, direct, 0, 0);
        }
        int announcedBus = lease(0);
        return new Ports(announced, direct, announcedBus, network == null ? announcedBus : lease(0));
    }

    /** Reserves the fixed port. For 0, prefers the port that the server of this name had in an earlier deployment. */
    private int leaseAnnounced(String name, int fixedPort, IntUnaryOperator leaser) {
        Integer previousPort = settings.previousPorts.remove(name);
        if (fixedPort == 0 && previousPort != null) {
            try {
                return leaser.applyAsInt(previousPort);
            } catch (LocalRedisException e) {
                LOG.debug("Cannot reuse the previous port of {}", name, e);
            }
        }
        return leaser.applyAsInt(fixedPort);
    }

    /** Removes and returns the leases of {@link #reusablePorts}. */
    List<PortLease> detachReusableLeases() {
        List<PortLease> detached = leases.stream()
                .filter(lease -> reusablePorts.contains(lease.port()))
                .toList();
        leases.removeAll(detached);
        return detached;
    }

    private int leaseWithBus(int fixedPort) {
        List<PortLease> both = PortLease.withBus(fixedPort);
        leases.addAll(both);
        return both.getFirst().port();
    }

    private List<NodeProxy> createProxies(String name, Ports ports) {
        if (network == null) {
            return List.of();
        }
        NodeProxy data = network.createProxy(name, name, ports.announced(), ports.direct());
        return settings.isCluster()
                ? List.of(data, network.createProxy(name + "-bus", name, ports.announcedBus(), ports.directBus()))
                : List.of(data);
    }

    /** Reserves the given port, or any free one for 0. */
    private int lease(int fixedPort) {
        PortLease lease = fixedPort == 0 ? PortLease.any() : PortLease.of(fixedPort);
        leases.add(lease);
        return lease.port();
    }

    /**
     * Builds the configuration that data nodes and Sentinels share. All {@code add} variants write a directive; they differ in whether and
     * how test reports list it.
     */
    private ServerConfig commonConf(String name, Ports ports) {
        ServerConfig conf = new ServerConfig().addPerServer("dir", folder.resolve(name));
        // With links(true), each server connects from its own loopback address, by which a proxy identifies it.
        if (network == null || !settings.links) {
            conf.add("bind", "127.0.0.1");
        } else if (binary.isBefore7()) {
            // Before 7.0, a server connects to others from the first address at which it listens.
            conf.addPerServer("bind", network.allocateSourceAddress(name) + " 127.0.0.1");
        } else {
            conf.add("bind", "127.0.0.1").addPerServer("bind-source-addr", network.allocateSourceAddress(name));
        }
        if (certificates == null) {
            conf.addPerServer("port", ports.direct());
        } else {
            conf.add("port", "0").addPerServer("tls-port", ports.direct());
            conf.addPerServer("tls-ca-cert-file", certificates.caFile());
            conf.addPerServer("tls-cert-file", certificates.certFile())
                    .addPerServer("tls-key-file", certificates.keyFile());
            conf.add("tls-auth-clients", "no").add("tls-replication", "yes");
        }
        return conf;
    }

    private ServerConfig nodeConf(String name, Ports ports, @Nullable LocalServer primary) {
        ServerConfig conf = commonConf(name, ports);
        if (settings.password != null) {
            conf.addSecret("requirepass", settings.password);
        }
        Login login = settings.login();
        if (login != null) {
            // Roles change, so every node both requires the password and uses it for replication.
            conf.addSecret("masterauth", login.password());
            if (login.user() != null) {
                conf.add("masteruser", login.user());
            }
        }
        if (primary != null) {
            conf.addPerServer("replicaof", "127.0.0.1 " + primary.port());
        }
        conf.add("replica-announce-ip", "127.0.0.1").addPerServer("replica-announce-port", ports.announced());
        if (settings.isCluster()) {
            clusterConf(conf, ports);
        }
        // The append-only file without fsync is written before every reply: it survives SIGKILL, not a power cut.
        conf.add("save", "\"\"").add("appendonly", "yes").add("appendfsync", "no");
        // A large backlog lets a returning node use a partial resynchronization.
        conf.add("repl-backlog-size", "64mb").add("repl-backlog-ttl", "0").add("repl-diskless-sync-delay", "0");
        conf.override(settings.config);
        if (settings.user != null && !isDefined(settings.user)) {
            conf.addUser(settings.user.user() + " on >" + settings.user.password() + " ~* &* +@all");
        }
        return conf;
    }

    /** Whether the custom configuration already defines this user; redis-server refuses a second definition. */
    private boolean isDefined(Login user) {
        return settings.config.stream()
                .anyMatch(line -> line.startsWith("aclfile ") || line.startsWith("user " + user.user() + " "));
    }

    private void clusterConf(ServerConfig conf, Ports ports) {
        conf.add("cluster-enabled", "yes").addDefault("cluster-config-file", ServerSpec.CLUSTER_FILE);
        conf.addPerServer("cluster-announce-bus-port", ports.announcedBus());
        if (!binary.isBefore7()) {
            // The bus gets its own port, because the data port plus 10000 may be in use.
            conf.addPerServer("cluster-port", ports.directBus());
        }
        conf.add("cluster-announce-ip", "127.0.0.1");
        if (certificates == null) {
            conf.addPerServer("cluster-announce-port", ports.announced());
        } else {
            conf.add("tls-cluster", "yes").addPerServer("cluster-announce-tls-port", ports.announced());
        }
        conf.add("cluster-node-timeout", "" + settings.nodeTimeout.toMillis());
        if (settings.clusterDatabases > 1) {
            conf.add("cluster-databases", "" + settings.clusterDatabases);
        }
        if (settings.fullCoverage) {
            conf.addDefault("cluster-require-full-coverage", "yes");
        } else {
            conf.add("cluster-require-full-coverage", "no");
        }
        // The test decides which replica follows which primary. A validity factor of 0 would let an empty
        // replica take over.
        conf.add("cluster-allow-replica-migration", "no").addDefault("cluster-replica-validity-factor", "10");
    }

    private ServerConfig sentinelConf(String name, Ports ports, LocalServer primary) {
        ServerConfig conf = commonConf(name, ports);
        if (network != null) {
            conf.add("sentinel announce-ip", "127.0.0.1").addPerServer("sentinel announce-port", ports.announced());
        }
        if (settings.sentinelPassword != null) {
            conf.addSecret("requirepass", settings.sentinelPassword);
        }
        String master = settings.primaryName;
        String monitored = "127.0.0.1 " + primary.port() + " " + settings.quorum;
        conf.addDisplayedAs("sentinel monitor " + master, monitored, "(primary) " + settings.quorum);
        Sentinels.settings(settings)
                .forEach((option, value) -> conf.addDisplayedAs(
                        "sentinel " + option + " " + master, value, option.equals("auth-pass") ? "***" : value));
        return conf.addDefault("sentinel parallel-syncs " + master, "1");
    }

    ServerBinary binary() {
        return binary;
    }

    @Nullable
    Certificates certificates() {
        return certificates;
    }

    /** @param betweenDataNodes whether the caller needs only a link between two data nodes */
    Network network(boolean betweenDataNodes) {
        if (network == null || !(settings.links || betweenDataNodes)) {
            throw new IllegalStateException("Network fault injection is not enabled for this link."
                    + " Start the deployment with LocalRedis.links(true)");
        }
        return network;
    }

    List<Long> reaperPids() {
        return reaper.pids();
    }

    @Override
    public void close() {
        reaper.close();
        if (network != null) {
            network.close();
        }
        leases.forEach(PortLease::close);
        leases.clear();
    }
}
