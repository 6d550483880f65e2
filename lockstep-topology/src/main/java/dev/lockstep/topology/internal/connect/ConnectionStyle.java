package dev.lockstep.topology.internal.connect;

import dev.lockstep.topology.Deployment;

/**
 * The kind of a connection, used to word its error messages: to a sentinel or a data node, with or without TLS.
 *
 * @param tlsMismatchHint advice on how to change the URI if the server expects the opposite of {@code tls}
 */
public record ConnectionStyle(boolean sentinel, boolean tls, String tlsMismatchHint) {
    /* Sentinels and data nodes may differ in TLS. Lockstep contacts a data node only after a sentinel has answered. So the sentinels'
     * setting is right, and the advice must keep it. */

    public static ConnectionStyle toDataNode(Deployment deployment) {
        boolean tls = deployment.tls() != null;
        if (deployment.mode() != Deployment.Mode.SENTINEL) {
            return new ConnectionStyle(false, tls, tls ? "use redis…:// without the second s" : "use rediss…://");
        }
        boolean sentinelTls = deployment.sentinelTls() != null;
        String scheme = tls ? "use redis-sentinel://" : "use rediss-sentinel://";
        // The hint flips the scheme's TLS. If the sentinels' setting differed, it now matches the scheme and
        // sentinelTls can go; otherwise sentinelTls must preserve it.
        String sentinelOption;
        if (tls != sentinelTls) {
            sentinelOption = " without sentinelTls";
        } else if (sentinelTls) {
            sentinelOption = " with sentinelTls=yes, since the sentinels have TLS";
        } else {
            sentinelOption = " with sentinelTls=no, since the sentinels have none";
        }
        return new ConnectionStyle(false, tls, scheme + sentinelOption);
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
