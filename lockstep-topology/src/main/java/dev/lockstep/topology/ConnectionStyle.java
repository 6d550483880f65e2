package dev.lockstep.topology;

/**
 * How a server is spoken to, for those who explain why that failed: as a sentinel or as a data node, and whether with TLS.
 *
 * @param otherwise what to write for the opposite of {@code tls}
 */
record ConnectionStyle(boolean sentinel, boolean tls, String otherwise) {
    /* Of a Sentinel group one kind may have TLS and the other not. A data node is met after some sentinel has answered, so
     * what is said of the sentinels is right, and must stay. */

    static ConnectionStyle toDataNode(Deployment deployment) {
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

    static ConnectionStyle toSentinel(Deployment deployment) {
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
