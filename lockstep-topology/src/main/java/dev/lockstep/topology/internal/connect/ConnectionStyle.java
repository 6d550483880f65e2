package dev.lockstep.topology.internal.connect;

import dev.lockstep.topology.Deployment;

/**
 * How Lockstep connects to a server: as to a sentinel or a data node, with or without TLS. Error messages depend on it.
 *
 * @param otherwise what to write for the opposite of {@code tls}
 */
public record ConnectionStyle(boolean sentinel, boolean tls, String otherwise) {
    /* Sentinels and data nodes may differ in TLS. Lockstep contacts a data node only after a sentinel has answered. So the sentinels'
     * setting is right, and the advice must keep it. */

    public static ConnectionStyle toDataNode(Deployment deployment) {
        boolean tls = deployment.tls() != null;
        if (deployment.mode() != Deployment.Mode.SENTINEL) {
            return new ConnectionStyle(false, tls, tls ? "use redis…:// without the second s" : "use rediss…://");
        }
        boolean sentinels = deployment.sentinelTls() != null;
        String scheme = tls ? "use redis-sentinel://" : "use rediss-sentinel://";
        String rest = tls != sentinels
                ? " without sentinelTls"
                : sentinels
                        ? " with sentinelTls=yes, since the sentinels have TLS"
                        : " with sentinelTls=no, since the sentinels have none";
        return new ConnectionStyle(false, tls, scheme + rest);
    }

    public static ConnectionStyle toSentinel(Deployment deployment) {
        boolean tls = deployment.sentinelTls() != null;
        if (tls != (deployment.tls() != null)) {
            return new ConnectionStyle(true, tls, "leave out sentinelTls");
        }
        return new ConnectionStyle(
                true,
                tls,
                tls
                        ? "add sentinelTls=no, or if the data nodes have no TLS either, use redis-sentinel://"
                        : "use rediss-sentinel://, or if the data nodes have no TLS, add sentinelTls=yes");
    }
}
