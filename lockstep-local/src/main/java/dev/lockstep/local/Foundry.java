package dev.lockstep.local;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Makes the servers of one deployment, each with its ports, file and proxy, and owns what they share. */
final class Foundry implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Foundry.class);
    private static final int PORT_TRIES = 5;

    private final LocalRedis plan;
    private final ServerBinary binary;
    private final Path folder;
    private final Guardian guardian;
    private final List<PortLease> leases = new CopyOnWriteArrayList<>();
    private final @Nullable Network network;
    private @Nullable Certificates certificates;

    Foundry(LocalRedis plan, ServerBinary binary, Path folder) {
        this.plan = plan;
        this.binary = binary;
        this.folder = folder;
        this.network = plan.links ? new Network() : null;
        this.guardian = new Guardian(folder, plan.dir == null);
    }

    /** Creates the folder and everything else that the first server needs. */
    void open() {
        leaseFixedPorts();
        try {
            guardian.makeFolder();
        } catch (IOException e) {
            throw new LocalRedisException("Cannot make the folder " + folder, e);
        }
        if (plan.host != null) {
            certificates = plan.host.certificates(); // the Sentinels trust no other authority
        } else if (plan.tls) {
            certificates = Certificates.in(folder.resolve("tls"));
        }
    }

    /** Takes them first, or a server that starts earlier could draw one of them as its free port. */
    private void leaseFixedPorts() {
        int count = plan.isCluster() ? plan.shards * (1 + plan.replicas) : Math.max(1, plan.sentinels);
        for (int i = 0; plan.port != 0 && i < count; i++) {
            lease(plan.port + i);
        }
    }

    LocalServer startNode(String name, int fixedPort, @Nullable LocalServer primary, Deadline deadline) {
        return startServer(name, fixedPort, deadline, ports -> nodeConf(name, ports, primary));
    }

    LocalServer startSentinel(String name, int fixedPort, LocalServer primary, Deadline deadline) {
        return startServer(name, fixedPort, deadline, ports -> sentinelConf(name, ports, primary));
    }

    /** Tries another port if a different process takes the free one first. */
    private LocalServer startServer(String name, int fixedPort, Deadline deadline, Function<Ports, Conf> confForPorts) {
        for (int tries = 1; ; tries++) {
            LocalServer server = newServer(name, fixedPort, confForPorts);
            try {
                server.start(deadline);
                return server;
            } catch (LocalRedisException e) {
                String log = server.logTail(20);
                if (log.contains("Dynamic loading not supported")) {
                    throw new LocalRedisException(
                            binary.path() + " (" + binary.version()
                                    + ") is linked statically, as the server that comes along"
                                    + " is, and loads no modules. Name an installed redis-server or valkey-server with"
                                    + " serverBin (--server-bin).",
                            e);
                }
                if (log.contains("tls-port") && log.contains("Bad directive")) {
                    throw new LocalRedisException(
                            binary.path() + " (" + binary.version() + ") was built without TLS."
                                    + " Name a redis-server with TLS as serverBin (--server-bin).",
                            e);
                }
                boolean portLost = fixedPort == 0 && log.contains("Address already in use");
                if (!portLost || tries == PORT_TRIES) {
                    throw e;
                }
            }
        }
    }

    private LocalServer newServer(String name, int fixedPort, Function<Ports, Conf> confForPorts) {
        boolean sentinel = name.startsWith("sentinel");
        Ports ports = ports(name, fixedPort);
        Login login = sentinel ? plan.sentinelLogin() : plan.login();
        Endpoint endpoint = new Endpoint(ports.own(), login, certificates == null ? null : certificates.sockets());
        boolean hurry = sentinel && plan.quickDemotion && !binary.isBefore7();
        List<List<String>> afterStart = hurry ? List.of(Sentinels.HURRY) : List.of();
        ServerSpec spec =
                new ServerSpec(name, ports, endpoint, folder.resolve(name), confForPorts.apply(ports), afterStart);
        return new LocalServer(spec, binary, guardian, proxies(name, ports));
    }

    private Ports ports(String name, int fixedPort) {
        if (plan.isCluster() && binary.isBefore7()) {
            int own = leaseWithBus(network == null ? fixedPort : 0);
            int ownBus = own + PortLease.TO_BUS;
            return network == null
                    ? new Ports(own, own, ownBus, ownBus)
                    : new Ports(lease(fixedPort), own, lease(0), ownBus);
        }
        int told = fixedPort == 0 ? leaseAgain(name) : lease(fixedPort);
        int own = network == null ? told : lease(0);
        if (!plan.isCluster()) {
            return new Ports(told, own, 0, 0);
        }
        int toldBus = lease(0);
        return new Ports(told, own, toldBus, network == null ? toldBus : lease(0));
    }

    private int leaseAgain(String name) {
        Integer before = plan.portsBefore.remove(name);
        if (before != null) {
            try {
                return lease(before);
            } catch (LocalRedisException e) {
                LOG.debug("{} gets another port than the one before it", name, e);
            }
        }
        return lease(0);
    }

    private int leaseWithBus(int fixedPort) {
        List<PortLease> both = PortLease.withBus(fixedPort);
        leases.addAll(both);
        return both.get(0).port();
    }

    private List<NodeProxy> proxies(String name, Ports ports) {
        if (network == null) {
            return List.of();
        }
        NodeProxy data = network.proxy(name, name, ports.told(), ports.own());
        return plan.isCluster()
                ? List.of(data, network.proxy(name + "-bus", name, ports.toldBus(), ports.ownBus()))
                : List.of(data);
    }

    private int lease(int fixedPort) {
        PortLease lease = fixedPort == 0 ? PortLease.any() : PortLease.of(fixedPort);
        leases.add(lease);
        return lease.port();
    }

    private Conf placement(String name, Ports ports) {
        Conf conf = new Conf().place("dir", folder.resolve(name));
        if (network == null) {
            conf.add("bind", "127.0.0.1");
        } else if (binary.isBefore7()) {
            // Before 7.0, a server connects to others from the first address at which it listens.
            conf.place("bind", network.sourceAddress(name) + " 127.0.0.1");
        } else {
            conf.add("bind", "127.0.0.1").place("bind-source-addr", network.sourceAddress(name));
        }
        if (certificates == null) {
            conf.place("port", ports.own());
        } else {
            conf.add("port", "0").place("tls-port", ports.own());
            conf.place("tls-ca-cert-file", certificates.caFile());
            conf.place("tls-cert-file", certificates.certFile()).place("tls-key-file", certificates.keyFile());
            conf.add("tls-auth-clients", "no").add("tls-replication", "yes");
        }
        return conf;
    }

    private Conf nodeConf(String name, Ports ports, @Nullable LocalServer primary) {
        Conf conf = placement(name, ports);
        if (plan.password != null) {
            conf.secret("requirepass", plan.password);
        }
        Login login = plan.login();
        if (login != null) {
            // Roles change, so every node asks for the password and knows it.
            conf.secret("masterauth", login.password());
            if (login.user() != null) {
                conf.add("masteruser", login.user());
            }
        }
        if (primary != null) {
            conf.place("replicaof", "127.0.0.1 " + primary.port());
        }
        conf.add("replica-announce-ip", "127.0.0.1").place("replica-announce-port", ports.told());
        if (plan.isCluster()) {
            clusterConf(conf, ports);
        }
        // The append-only file without fsync is written before every reply: it survives SIGKILL, not a power cut.
        conf.add("save", "\"\"").add("appendonly", "yes").add("appendfsync", "no");
        // A large backlog lets a returning node use a partial resynchronization.
        conf.add("repl-backlog-size", "64mb").add("repl-backlog-ttl", "0").add("repl-diskless-sync-delay", "0");
        conf.override(plan.config);
        if (plan.user != null && !isDefined(plan.user)) {
            conf.user(plan.user.user() + " on >" + plan.user.password() + " ~* &* +@all");
        }
        return conf;
    }

    /** Whether the plan's own lines say what this user may do; redis-server refuses a second definition. */
    private boolean isDefined(Login user) {
        return plan.config.stream()
                .anyMatch(line -> line.startsWith("aclfile ") || line.startsWith("user " + user.user() + " "));
    }

    private void clusterConf(Conf conf, Ports ports) {
        conf.add("cluster-enabled", "yes").explain("cluster-config-file", ServerSpec.CLUSTER_FILE);
        conf.place("cluster-announce-bus-port", ports.toldBus());
        if (!binary.isBefore7()) {
            // The bus gets its own port, because the data port plus 10000 may be in use.
            conf.place("cluster-port", ports.ownBus());
        }
        conf.add("cluster-announce-ip", "127.0.0.1");
        if (certificates == null) {
            conf.place("cluster-announce-port", ports.told());
        } else {
            conf.add("tls-cluster", "yes").place("cluster-announce-tls-port", ports.told());
        }
        conf.add("cluster-node-timeout", "" + plan.nodeTimeout.toMillis());
        if (plan.fullCoverage) {
            conf.explain("cluster-require-full-coverage", "yes");
        } else {
            conf.add("cluster-require-full-coverage", "no");
        }
        // The test decides which replica follows which primary. A validity factor of 0 would let an empty
        // replica take over.
        conf.add("cluster-allow-replica-migration", "no").explain("cluster-replica-validity-factor", "10");
    }

    private Conf sentinelConf(String name, Ports ports, LocalServer primary) {
        Conf conf = placement(name, ports);
        if (network != null) {
            conf.add("sentinel announce-ip", "127.0.0.1").place("sentinel announce-port", ports.told());
        }
        if (plan.sentinelPassword != null) {
            conf.secret("requirepass", plan.sentinelPassword);
        }
        String master = plan.primaryName;
        String monitored = "127.0.0.1 " + primary.port() + " " + plan.quorum;
        conf.place("sentinel monitor " + master, monitored, "(primary) " + plan.quorum);
        Sentinels.settings(plan)
                .forEach((option, value) -> conf.place(
                        "sentinel " + option + " " + master, value, option.equals("auth-pass") ? "***" : value));
        return conf.explain("sentinel parallel-syncs " + master, "1");
    }

    ServerBinary binary() {
        return binary;
    }

    @Nullable
    Certificates certificates() {
        return certificates;
    }

    Network network() {
        if (network == null) {
            throw new IllegalStateException("Links need proxies: start the deployment with LocalRedis.links(true)");
        }
        return network;
    }

    List<Long> guardianPids() {
        return guardian.pids();
    }

    @Override
    public void close() {
        guardian.close();
        if (network != null) {
            network.close();
        }
        leases.forEach(PortLease::close);
        leases.clear();
    }
}
