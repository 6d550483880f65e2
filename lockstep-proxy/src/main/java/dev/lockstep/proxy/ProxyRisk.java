package dev.lockstep.proxy;

/** A reason why a proxy that works now may fail at the next failover, or at a client's next connection. */
public enum ProxyRisk {
    /** A server or a sentinel refuses the proxy's own login on a new connection. */
    LOGIN,
    /** The proxy cannot reach a replica that may be promoted. */
    REPLICA,
    /** No sentinel answers. */
    SENTINELS,
    /** The primary answers, but may have been replaced behind a network partition. */
    ISOLATION,
    /** A certificate of the proxy or of a server expires soon, or is not accepted. */
    CERTIFICATE,
    /** A server answers on open connections, but takes no new ones. */
    CONNECT
}
