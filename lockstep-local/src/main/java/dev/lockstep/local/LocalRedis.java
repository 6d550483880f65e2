package dev.lockstep.local;

import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * A builder for a deployment of real Redis servers on 127.0.0.1, for tests.
 *
 * <pre>{@code
 * try (LocalDeployment redis = LocalRedis.sentinel().password("secret").start()) {
 *     connect(redis.uri());
 *     redis.primary().kill();
 * }
 * }</pre>
 *
 * <p>Not thread-safe. One builder (also called a plan) may be started several times.
 */
public final class LocalRedis {
    static final Duration DEFAULT_START_TIMEOUT = Duration.ofSeconds(60);
    private static final Set<String> RESERVED_DIRECTIVES = Set.of(
            "port",
            "tls-port",
            "bind",
            "bind-source-addr",
            "dir",
            "requirepass",
            "masterauth",
            "replicaof",
            "slaveof",
            "logfile",
            "daemonize",
            "include",
            "replica-announce-ip",
            "replica-announce-port",
            "cluster-enabled",
            "cluster-config-file",
            "cluster-port",
            "cluster-announce-ip",
            "cluster-announce-port",
            "cluster-announce-tls-port",
            "cluster-announce-bus-port",
            "tls-cluster");

    /** 0 when it is not a cluster. */
    int shards;

    int replicas;
    int sentinels;
    int quorum;
    int clusterDatabases = 1;
    int port;
    String primaryName = "mymaster";

    @Nullable
    String password;

    @Nullable
    Login user;

    @Nullable
    String sentinelPassword;

    /** The deployment whose Sentinels also watch this one; null if this one has its own Sentinels, or none. */
    @Nullable
    LocalDeployment sentinelOwner;

    @Nullable
    Path serverBin;

    @Nullable
    Path dir;

    Duration downAfter = Duration.ofMillis(1_500);
    Duration failoverTimeout = Duration.ofSeconds(10);
    Duration startTimeout = DEFAULT_START_TIMEOUT;
    Duration nodeTimeout = Duration.ofSeconds(1);
    boolean fullCoverage = true;
    boolean quickDemotion;
    boolean links;
    boolean replicationLinks;
    boolean tls;
    List<String> config = new ArrayList<>();

    /** The ports to reuse from an earlier deployment, by server name. */
    final Map<String, Integer> previousPorts = new HashMap<>();

    private LocalRedis() {}

    /** One server; with {@link #replicas(int)} one primary and replicas that are never promoted. */
    public static LocalRedis standalone() {
        return new LocalRedis();
    }

    /** One primary and 2 replicas, watched by 3 Sentinels with quorum 2 under the name "mymaster". */
    public static LocalRedis sentinel() {
        return new LocalRedis().replicas(2).sentinels(3).quorum(2);
    }

    /**
     * A Redis Cluster of 3 shards, each of one primary and 1 replica, which share the slots evenly. Two more settings decide what it
     * survives, and {@link #config} can replace them. Replicas stay with their shard ({@code cluster-allow-replica-migration no}). A
     * replica does not stand for election if it never had a copy, or has been without its primary for longer than 10 s plus 10 times
     * the node timeout ({@code cluster-replica-validity-factor 10}, the servers' default).
     */
    public static LocalRedis cluster() {
        LocalRedis plan = new LocalRedis().replicas(1);
        plan.shards = 3;
        return plan;
    }

    /** How many shards the cluster has, each with a primary of its own; with 1 or 2 shards, no replica can be elected. */
    public LocalRedis shards(int count) {
        if (!isCluster()) {
            throw new IllegalArgumentException("shards(…) requires LocalRedis.cluster()");
        }
        shards = requireInRange(1, 100, count, "shards");
        return this;
    }

    /** How many databases a cluster has; 1 if not set. More need {@link #supportsClusterDatabases}. */
    public LocalRedis clusterDatabases(int count) {
        clusterDatabases = requireInRange(1, 100, count, "clusterDatabases");
        return this;
    }

    /** Whether this plan's server can have several databases in a cluster, as Valkey 9 can. */
    public boolean supportsClusterDatabases() {
        return ServerBinary.find(serverBin).supportsClusterDatabases();
    }

    /** Whether this plan's server can {@linkplain SlotMove#atomically move slots atomically}, as Valkey 9 and Redis 8.4 can. */
    public boolean supportsAtomicMigration() {
        return ServerBinary.find(serverBin).supportsAtomicMigration();
    }

    /** How many replicas each primary has, from 0. */
    public LocalRedis replicas(int count) {
        replicas = requireInRange(0, 100, count, "replicas");
        return this;
    }

    /** How many Sentinels watch. */
    public LocalRedis sentinels(int count) {
        sentinels = requireInRange(0, 100, count, "sentinels");
        return this;
    }

    /** How many Sentinels must consider the primary down to start a failover. A majority must still authorize it. */
    public LocalRedis quorum(int count) {
        quorum = requireInRange(1, 100, count, "quorum");
        return this;
    }

    /**
     * Lets the Sentinels of a running deployment watch this one too, as in production, where the same three watch many primaries. This
     * plan needs its own {@link #primaryName}. The other deployment decides the Sentinels' number, port, password and
     * {@link #quickDemotion}, and {@link #tls} must be the same for both. Close this deployment first.
     *
     * <pre>{@code
     * LocalDeployment orders = LocalRedis.sentinel().primaryName("orders").start();
     * LocalDeployment carts = LocalRedis.sentinel().primaryName("carts").sentinelsOf(orders).start();
     * }</pre>
     */
    public LocalRedis sentinelsOf(LocalDeployment other) {
        if (other.sentinels().isEmpty()) {
            throw new IllegalArgumentException(other + " has no Sentinels. Start it with LocalRedis.sentinel()");
        }
        sentinelOwner = other;
        return this;
    }

    /** The name under which the Sentinels know the primary; "mymaster" if not set. */
    public LocalRedis primaryName(String name) {
        if (!name.matches("[A-Za-z0-9._-]+")) {
            throw new IllegalArgumentException(
                    "The primary name may contain only letters, digits, '.', '_' and '-', but was '" + name + "'");
        }
        primaryName = name;
        return this;
    }

    /** The password of all data nodes; the Sentinels know it too. */
    public LocalRedis password(String secret) {
        password = requireUnquotedToken("password", secret);
        return this;
    }

    /**
     * Sets the ACL user for all connections to the data nodes: from the deployment itself, replicas, Sentinels, and clients that use
     * {@code LocalDeployment.uri()}. The user has all permissions, unless a {@code config} line or an {@code aclfile} defines it. This
     * allows disabling the default user, as is common in production: {@code user("app", "secret").config("user", "default off")}.
     */
    public LocalRedis user(String name, String secret) {
        user = new Login(requireUnquotedToken("user name", name), requireUnquotedToken("password", secret));
        return this;
    }

    /** The password of the Sentinels. */
    public LocalRedis sentinelPassword(String secret) {
        sentinelPassword = requireUnquotedToken("password", secret);
        return this;
    }

    /** Lets every server speak only TLS, with a certificate made for this deployment; see {@link LocalDeployment#caFile}. */
    public LocalRedis tls(boolean on) {
        tls = on;
        return this;
    }

    /**
     * Sets the port of the first Sentinel, the first cluster node, or the standalone server. Further Sentinels or cluster nodes use the
     * following ports. The data nodes of a Sentinel deployment and the cluster bus use free ports. With 0, the default, all servers use
     * free ports.
     */
    public LocalRedis port(int first) {
        port = requireInRange(0, 65_535, first, "port");
        return this;
    }

    /** The redis-server or valkey-server to run, instead of the bundled one. */
    public LocalRedis serverBin(Path file) {
        serverBin = file;
        return this;
    }

    /** Uses the bundled redis-server, even if {@code -Dlockstep.server-bin} names another one. */
    public LocalRedis embeddedServer() {
        return serverBin(ServerBinary.embedded());
    }

    /** An empty or new folder for data, configuration and logs, which is kept. Without it, closing the deployment deletes them. */
    public LocalRedis dir(Path folder) {
        dir = folder;
        return this;
    }

    /**
     * Sets how long a Sentinel waits for a reply before it marks a node as down; 1.5 s by default. Avoid values of 1 s or less: a Sentinel
     * may need that long to connect to a new primary, and could then fail over again at once.
     */
    public LocalRedis downAfter(Duration time) {
        downAfter = time;
        return this;
    }

    /** How long the Sentinels give a failover; a failed one is tried again after twice that time. 10 s if not set. */
    public LocalRedis failoverTimeout(Duration time) {
        failoverTimeout = time;
        return this;
    }

    /**
     * How long a node of a cluster waits for an answer of another one before it marks that node as failing; 1 s if not set. A replica
     * takes over about 1 to 2 s later.
     */
    public LocalRedis nodeTimeout(Duration time) {
        if (time.toMillis() < 1) {
            throw new IllegalArgumentException(
                    "The node timeout must be at least 1 ms, but was " + time.toMillis() + " ms");
        }
        nodeTimeout = time;
        return this;
    }

    /** Whether a cluster refuses every key while one slot has no living owner; it does if not set. */
    public LocalRedis fullCoverage(boolean required) {
        fullCoverage = required;
        return this;
    }

    /**
     * Lets the Sentinels demote an old primary that comes back in about 2 s instead of 11 s ({@code SENTINEL DEBUG
     * info-period 500 publish-period 200}). Off if not set, because production has it off; without effect before Redis 7.0.
     */
    public LocalRedis quickDemotion(boolean quick) {
        quickDemotion = quick;
        return this;
    }

    /**
     * Puts a proxy in front of each server, so that a test can cut or delay its network traffic with {@code LocalDeployment.link}. Off by
     * default. Requires Linux.
     */
    public LocalRedis links(boolean on) {
        links = on;
        return this;
    }

    /**
     * Like {@link #links}, but only the replication between two data nodes can be cut or delayed. Needs no address but 127.0.0.1, and so
     * also works on macOS. Cannot be combined with TLS. Off by default, and without effect beside {@code links(true)}.
     */
    public LocalRedis replicationLinks(boolean on) {
        replicationLinks = on;
        return this;
    }

    /** How long {@link #start} may take; 60 s if not set. */
    public LocalRedis startWithin(Duration time) {
        startTimeout = time;
        return this;
    }

    /**
     * Adds a line to the data nodes' redis.conf, replacing the deployment's own value for that directive. Note that with
     * {@code config("appendonly", "no")}, a restarted server no longer keeps its data.
     */
    public LocalRedis config(String name, String value) {
        if (!name.matches("[a-z0-9-]+") || value.isBlank() || value.chars().anyMatch(c -> c < ' ')) {
            throw new IllegalArgumentException("Invalid redis.conf directive '" + name + " " + value + "': expected a"
                    + " lowercase name and a non-empty, single-line value");
        }
        if (RESERVED_DIRECTIVES.contains(name)) {
            throw new IllegalArgumentException("The directive '" + name + "' is managed by the deployment, so"
                    + " config(…) cannot set it. To set the password, port, directory or number of replicas, use the"
                    + " LocalRedis method for that setting");
        }
        config.add(name + " " + value);
        return this;
    }

    /**
     * Starts the servers. Returns when the replicas are in sync, and every Sentinel sees all of it, or every node of a cluster sees
     * all others and reports the cluster as healthy.
     *
     * @throws LocalRedisException when no server binary is found, a port is in use, a server ends while it starts, or the
     *     deployment is not complete in time; nothing is left running then
     */
    public LocalDeployment start() {
        return startOnPorts(Map.of());
    }

    /** Starts the deployment, reusing the given port for each server name if that port is still free. */
    LocalDeployment startOnPorts(Map<String, Integer> portsByName) {
        LocalRedis plan = copy();
        plan.previousPorts.putAll(portsByName);
        if (sentinelOwner != null) {
            plan.copySentinelSettings(sentinelOwner);
        }
        return plan.validateAndStart();
    }

    /** Takes the Sentinels' settings from the deployment that runs them. */
    private void copySentinelSettings(LocalDeployment other) {
        LocalRedis ownerSettings = other.settings();
        if (tls != ownerSettings.tls) {
            throw new IllegalArgumentException("Deployments that share Sentinels must have the same TLS setting, but "
                    + other + " was started with tls(" + ownerSettings.tls + ")");
        }
        if (links || replicationLinks || port != 0) {
            throw new IllegalArgumentException(
                    "sentinelsOf(…) cannot be combined with links(true), replicationLinks(true) or port(…)");
        }
        sentinels = other.sentinels().size();
        sentinelPassword = ownerSettings.sentinelPassword;
        quickDemotion = ownerSettings.quickDemotion;
    }

    private LocalDeployment validateAndStart() {
        if (sentinels > 0 && (quorum < 1 || quorum > sentinels)) {
            throw new IllegalArgumentException(
                    "The quorum must be between 1 and the number of Sentinels (" + sentinels + "), but was " + quorum);
        }
        if (isCluster() && sentinels > 0) {
            throw new IllegalArgumentException("A cluster cannot have Sentinels: it handles failover itself");
        }
        int lastPort = port + shards * (1 + replicas) - 1;
        if (isCluster() && port > 0 && lastPort > 65_535) {
            throw new IllegalArgumentException(
                    "The nodes would need ports " + port + " to " + lastPort + ", but the highest port is 65535");
        }
        if (replicationLinks && !links && tls) {
            throw new IllegalArgumentException("replicationLinks(true) cannot be combined with TLS. Use links(true)");
        }
        ServerBinary.requireSupportedSystem();
        if (links && !Network.hasSourceAddresses()) {
            throw new LocalRedisException(
                    "Network fault injection requires Linux, because it uses several loopback addresses. 'lockstep"
                            + " drill --demo' works on any system. In tests, use replicationLinks(true) instead of links(true)"
                            + " to inject faults into replication only");
        }
        LocalDeployment deployment = new LocalDeployment(this, ServerBinary.find(serverBin));
        try {
            deployment.start();
        } catch (RuntimeException e) {
            deployment.close();
            throw e;
        }
        return deployment;
    }

    boolean isCluster() {
        return shards > 0;
    }

    /** The login for the data nodes; null if they require none. */
    @Nullable
    Login login() {
        if (user != null) {
            return user;
        }
        return password == null ? null : new Login(null, password);
    }

    /** The login for the Sentinels; null if they require none. */
    @Nullable
    Login sentinelLogin() {
        return sentinelPassword == null ? null : new Login(null, sentinelPassword);
    }

    private LocalRedis copy() {
        LocalRedis copy = new LocalRedis();
        copy.shards = shards;
        copy.replicas = replicas;
        copy.sentinels = sentinels;
        copy.quorum = quorum;
        copy.clusterDatabases = clusterDatabases;
        copy.port = port;
        copy.primaryName = primaryName;
        copy.password = password;
        copy.user = user;
        copy.sentinelPassword = sentinelPassword;
        copy.sentinelOwner = sentinelOwner;
        copy.serverBin = serverBin;
        copy.dir = dir;
        copy.downAfter = downAfter;
        copy.failoverTimeout = failoverTimeout;
        copy.startTimeout = startTimeout;
        copy.nodeTimeout = nodeTimeout;
        copy.fullCoverage = fullCoverage;
        copy.quickDemotion = quickDemotion;
        copy.links = links;
        copy.replicationLinks = replicationLinks;
        copy.tls = tls;
        copy.config = new ArrayList<>(config);
        return copy;
    }

    private static int requireInRange(int min, int max, int value, String settingName) {
        if (value < min || value > max) {
            throw new IllegalArgumentException(
                    settingName + " must be between " + min + " and " + max + ", but was " + value);
        }
        return value;
    }

    /**
     * Rejects a value that would need quoting. Sentinel rewrites its configuration without quotes, so such a value would not survive a
     * restart.
     */
    private static String requireUnquotedToken(String settingName, String token) {
        if (!token.matches("[!-~&&[^\"'\\\\]]{1,512}")) {
            throw new IllegalArgumentException(
                    "The " + settingName + " must be 1 to 512 printable ASCII characters without spaces,"
                            + " quotes or backslashes, because redis-server cannot store other characters in its"
                            + " configuration file");
        }
        return token;
    }
}
