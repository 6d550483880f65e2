package dev.lockstep.proxy;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.Causes;
import dev.lockstep.topology.internal.ErrorCode;
import dev.lockstep.topology.internal.ErrorReplies;
import io.lettuce.core.RedisCredentials;
import io.netty.channel.EventLoop;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.net.NoRouteToHostException;
import java.security.cert.Certificate;
import java.util.EnumMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import javax.net.ssl.SSLHandshakeException;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.SSLSession;
import org.jspecify.annotations.Nullable;

/**
 * Logs in on a new connection, as the proxy must after a failover. Its open connections prove nothing, because they outlive a changed
 * password and an expired certificate.
 *
 * @param deployment has the login for the servers that {@code dialer} connects to
 */
record LoginCheck(Deployment deployment, ServerDialer dialer, EventLoop loop, boolean ofSentinels) {

    /** Completes on the event loop with a warning for each risk. A server that accepts the connection but does not answer shows none. */
    CompletableFuture<Map<ProxyRisk, String>> run(NodeAddress server) {
        return deployment
                .resolveCredentials()
                .handleAsync(
                        (login, cause) -> cause == null
                                ? logInWithRetry(server, login)
                                : CompletableFuture.completedFuture(Map.of(
                                        ProxyRisk.LOGIN,
                                        "The proxy cannot read its credentials: " + Causes.rootMessage(cause))),
                        loop)
                .thenCompose(warnings -> warnings);
    }

    /** Tries twice, since one lost packet makes a connect time out. */
    private CompletableFuture<Map<ProxyRisk, String>> logInWithRetry(NodeAddress server, RedisCredentials login) {
        return logIn(server, login)
                .thenCompose(warnings -> warnings.containsKey(ProxyRisk.CONNECT)
                        ? logIn(server, login)
                        : CompletableFuture.completedFuture(warnings));
    }

    private CompletableFuture<Map<ProxyRisk, String>> logIn(NodeAddress server, RedisCredentials login) {
        ControlConnection connection =
                new ControlConnection(dialer, server, InetSocketAddress.createUnresolved(server.host(), server.port()));
        return connection
                .logIn(login)
                .thenCompose(reply -> {
                    if (isRefusal(reply)) {
                        return CompletableFuture.completedFuture(reply);
                    }
                    return ofSentinels ? connection.send("PING") : connection.send("INFO", "server");
                })
                .thenApply(reply -> warnings(server, reply, connection.tlsSession()))
                .exceptionally(cause -> warnings(server, cause))
                .whenComplete((_, _) -> connection.close());
    }

    private static Map<ProxyRisk, String> warnings(NodeAddress server, Throwable failure) {
        if (Causes.find(failure, SSLHandshakeException.class) != null) {
            return Map.of(
                    ProxyRisk.CERTIFICATE,
                    "The TLS handshake with " + server + " failed (" + Causes.rootMessage(failure)
                            + "). Check the server's certificate, and the caFile, certFile and keyFile parameters"
                            + " of the Redis URI");
        }
        return failure.getCause() instanceof ConnectException || failure.getCause() instanceof NoRouteToHostException
                ? Map.of(ProxyRisk.CONNECT, takesNoConnections(server, Causes.rootMessage(failure)))
                : Map.of();
    }

    static String takesNoConnections(NodeAddress server, String reason) {
        return "Server " + server + " responds on existing connections, but does not accept new ones (" + reason
                + "). Check the firewall, and the server's bind and maxclients settings";
    }

    private boolean isRefusal(String reply) {
        ErrorCode code = reply.startsWith("-") ? ErrorCode.of(reply.substring(1)) : ErrorCode.OTHER;
        // A sentinel's user does not need PING.
        return code.isAccessDenied() && !(ofSentinels && code == ErrorCode.NOPERM);
    }

    private Map<ProxyRisk, String> warnings(NodeAddress server, String reply, @Nullable SSLSession tls) {
        Map<ProxyRisk, String> warnings = new EnumMap<>(ProxyRisk.class);
        if (isRefusal(reply)) {
            warnings.put(
                    ProxyRisk.LOGIN,
                    (ofSentinels ? "Sentinel " : "Server ") + server + " rejects the proxy's credentials ("
                            + reply.substring(1)
                            + "), so the proxy may be unable to follow the next failover. Check the proxy's username"
                            + " and password, and the ACL on that server");
        }
        if (ErrorReplies.isMaxClients(reply)) {
            warnings.put(ProxyRisk.CONNECT, takesNoConnections(server, reply.substring(1)));
        }
        String expiry = tls == null ? null : expiryWarning(server, tls);
        if (expiry != null) {
            warnings.put(ProxyRisk.CERTIFICATE, expiry);
        }
        return warnings;
    }

    private static @Nullable String expiryWarning(NodeAddress server, SSLSession tls) {
        Certificate[] own = tls.getLocalCertificates();
        String warning =
                own == null ? null : CertificateExpiry.warning("The client certificate (certFile in the URI)", own[0]);
        try {
            return warning != null
                    ? warning
                    : CertificateExpiry.warning("The certificate of " + server, tls.getPeerCertificates()[0]);
        } catch (SSLPeerUnverifiedException anonymous) {
            return null;
        }
    }
}
