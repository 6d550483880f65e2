package dev.lockstep.topology.internal.connect;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Message;

/**
 * The kind of a connection, used to word its error messages: to a sentinel or a data node, with or without TLS.
 *
 * @param tlsMismatchHint advice on how to change the URI if the server expects the opposite of {@code tls}
 */
public record ConnectionStyle(boolean sentinel, boolean tls, Message tlsMismatchHint) {
    /* Sentinels and data nodes may differ in TLS. Lockstep contacts a data node only after a sentinel has answered. So the sentinels'
     * setting is right, and the advice must keep it. */

    public static ConnectionStyle toDataNode(Deployment deployment) {
        boolean tls = deployment.tls() != null;
        if (deployment.mode() != Deployment.Mode.SENTINEL) {
            return new ConnectionStyle(
                    false,
                    tls,
                    tls ? Message.of("topology.tls.use-plain-scheme") : Message.of("topology.tls.use-tls-scheme"));
        }
        boolean sentinelTls = deployment.sentinelTls() != null;
        String scheme = tls ? "redis-sentinel://" : "rediss-sentinel://";
        Message hint;
        if (tls != sentinelTls) {
            hint = Message.of("topology.tls.scheme-alone", scheme);
        } else if (sentinelTls) {
            hint = Message.of("topology.tls.scheme-with-sentinel-tls", scheme);
        } else {
            hint = Message.of("topology.tls.scheme-without-sentinel-tls", scheme);
        }
        return new ConnectionStyle(false, tls, hint);
    }

    public static ConnectionStyle toSentinel(Deployment deployment) {
        boolean tls = deployment.sentinelTls() != null;
        if (tls != (deployment.tls() != null)) {
            return new ConnectionStyle(true, tls, Message.of("topology.tls.remove-sentinel-tls"));
        }
        return new ConnectionStyle(
                true,
                tls,
                tls
                        ? Message.of("topology.tls.disable-for-sentinels")
                        : Message.of("topology.tls.enable-for-sentinels"));
    }
}
