package dev.lockstep.proxy;

import com.sun.management.UnixOperatingSystemMXBean;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Tls;
import io.lettuce.core.SslVerifyMode;
import java.lang.management.ManagementFactory;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a {@link Proxy}, which copies them when it starts. Setters throw {@link IllegalArgumentException} for
 * invalid values.
 */
public final class ProxySettings {
    private static final int RESERVED_DESCRIPTORS = 100;

    final Deployment deployment;
    InetSocketAddress address = new InetSocketAddress(InetAddress.getLoopbackAddress(), 6379);
    Duration maxWait = Duration.ofMinutes(1);
    int maxWaiting = 10_000;
    long maxConnections = connectionLimit();
    boolean ipv4Only;
    boolean allowNoPassword;
    boolean allowPlaintext;
    boolean lendCertificate;

    @Nullable
    Integer inheritedSocket;

    @Nullable
    Tls clientTls;

    /** @param deployment a Sentinel group, or a server with its replicas. Its login serves only the proxy's own probes */
    public ProxySettings(Deployment deployment) {
        if (deployment.mode() == Deployment.Mode.CLUSTER) {
            throw new IllegalArgumentException(clusterRefusal(deployment));
        }
        if (deployment.database() != 0) {
            throw new IllegalArgumentException("The URI specifies database " + deployment.database()
                    + ", but the proxy does not select a database. Remove the database from the URI, and set it in"
                    + " each client");
        }
        this.deployment = deployment;
    }

    /** A connection takes two file descriptors, and the proxy needs some for its probes and metrics. */
    private static long connectionLimit() {
        return ManagementFactory.getOperatingSystemMXBean() instanceof UnixOperatingSystemMXBean system
                        && system.getMaxFileDescriptorCount() > 0
                ? Math.max(1, (system.getMaxFileDescriptorCount() - RESERVED_DESCRIPTORS) / 2)
                : Long.MAX_VALUE;
    }

    static String clusterRefusal(Deployment deployment) {
        return deployment
                + " is a Redis Cluster, which has no single primary. Instead of this proxy, use a cluster-aware client"
                + " (such as RedisCluster in redis-py) or Envoy's Redis proxy";
    }

    /** Where clients connect; default 127.0.0.1:6379. Port 0 takes a free port. */
    public ProxySettings bind(String host, int port) {
        if (port < 0 || port > 65_535) {
            throw new IllegalArgumentException("Invalid value " + port + " for --port: expected a number up to 65535");
        }
        InetSocketAddress resolved = new InetSocketAddress(host, port);
        if (resolved.isUnresolved()) {
            throw new IllegalArgumentException("Invalid value '" + host
                    + "' for --bind: expected a local address without a port, such as 0.0.0.0");
        }
        address = resolved;
        inheritedSocket = null;
        return this;
    }

    /**
     * Accepts clients on a listening socket that the process has inherited, instead of binding one. The socket must not block, and needs
     * epoll. The proxy closes its descriptor.
     */
    public ProxySettings inheritSocket(int descriptor) {
        address = Transport.addressOfInherited(descriptor);
        inheritedSocket = descriptor;
        return this;
    }

    /** Whether the address 0.0.0.0 means IPv4 only, as in Redis; default false, with which it accepts IPv6 too. */
    public ProxySettings ipv4Only(boolean only) {
        ipv4Only = only;
        return this;
    }

    /** How long a new connection waits for a primary. The default of a minute covers a failover with Sentinel's defaults. */
    public ProxySettings maxWait(Duration time) {
        if (!time.isPositive()) {
            throw new IllegalArgumentException("--max-wait must be positive, for example 30s");
        }
        maxWait = time;
        return this;
    }

    /** How many connections may wait for a primary; default 10,000. */
    public ProxySettings maxWaiting(int connections) {
        if (connections < 0) {
            throw new IllegalArgumentException(
                    "Invalid value " + connections + " for --max-waiting: expected 0 or more");
        }
        maxWaiting = connections;
        return this;
    }

    /** Whether other machines may reach a primary that asks for no password; default false. */
    public ProxySettings allowNoPassword(boolean allow) {
        allowNoPassword = allow;
        return this;
    }

    /** Whether other machines may connect without TLS although the deployment uses it, as in a service mesh; default false. */
    public ProxySettings allowPlaintext(boolean allow) {
        allowPlaintext = allow;
        return this;
    }

    /** Whether the clients' connections present the deployment's client certificate to the servers; default false. */
    public ProxySettings lendCertificate(boolean lend) {
        if (lend && deployment.tls() == null) {
            throw new IllegalArgumentException("--lend-certificate requires a URI that uses TLS (rediss://)");
        }
        lendCertificate = lend;
        return this;
    }

    /**
     * Accepts only TLS from clients. The files are PEM.
     *
     * @param caFile if not null, each client needs a certificate from one of these authorities
     */
    public ProxySettings tls(Path certFile, Path keyFile, @Nullable Path caFile) {
        clientTls = new Tls(SslVerifyMode.CA, caFile, certFile, keyFile);
        return this;
    }

    /** Whether traffic that the deployment encrypts would cross the network in clear, without the user's consent. */
    boolean exposesPlaintext() {
        return deployment.tls() != null
                && clientTls == null
                && !address.getAddress().isLoopbackAddress()
                && !allowPlaintext;
    }

    /** Whether only the server's password keeps other machines out. Its protected mode does not, since it sees the proxy's address. */
    boolean needsPassword() {
        boolean verifiesClients = clientTls != null && clientTls.caFile() != null;
        return !address.getAddress().isLoopbackAddress() && !verifiesClients && !allowNoPassword;
    }
}
