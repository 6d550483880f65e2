package dev.lockstep.topology.internal.config;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Tls;
import io.lettuce.core.ClientOptions;
import io.lettuce.core.MaintNotificationsConfig;
import io.lettuce.core.RedisURI;
import io.lettuce.core.SocketOptions;
import io.lettuce.core.SslOptions;
import io.lettuce.core.TimeoutOptions;
import io.lettuce.core.protocol.ProtocolVersion;
import io.netty.handler.ssl.SslContextBuilder;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Converts a {@link Deployment} to Lettuce's URIs and client options. */
public final class LettuceSettings {

    /** The {@code lib-name} in {@code CLIENT LIST}, by which a switchover recognizes Lockstep's client. Servers have it since Redis 7.2. */
    public static final String LIBRARY_NAME = "Lettuce(lockstep)";

    private LettuceSettings() {}

    public static RedisURI uri(
            Deployment deployment, NodeAddress address, Login login, @Nullable Tls tls, int database) {
        // The timeout of a RedisURI bounds the handshake: a frozen server accepts connections and never answers.
        RedisURI.Builder uri = RedisURI.builder()
                .withHost(address.host())
                .withPort(address.port())
                .withDatabase(database)
                .withTimeout(deployment.connectTimeout());
        if (deployment.clientName() != null && deployment.supportsHandshake()) {
            uri.withClientName(deployment.clientName());
        }
        if (tls != null) {
            uri.withSsl(true).withVerifyPeer(tls.verifyPeer());
        }
        RedisURI built =
                login.credentials().addTo(uri, deployment.connectTimeout()).build();
        // An empty library name and version keep Lettuce from sending CLIENT SETINFO.
        if (!deployment.supportsHandshake()) {
            built.setLibraryName("");
            built.setLibraryVersion("");
        } else {
            built.setLibraryName(LIBRARY_NAME);
        }
        return built;
    }

    /** @param reauthenticate whether open connections log in again when a provider streams new credentials */
    public static ClientOptions options(
            Deployment deployment, boolean reauthenticate, @Nullable Consumer<SslContextBuilder> sslCustomizer) {
        ClientOptions.Builder options = ClientOptions.builder()
                .autoReconnect(false)
                .disconnectedBehavior(ClientOptions.DisconnectedBehavior.REJECT_COMMANDS)
                .timeoutOptions(TimeoutOptions.create())
                // HELLO was answered already; PING would keep a node that is loading its data from being observed
                .pingBeforeActivateConnection(false)
                .socketOptions(SocketOptions.builder()
                        .connectTimeout(deployment.connectTimeout())
                        .keepAlive(true)
                        .tcpNoDelay(true)
                        .build())
                // This queue only helps to remove commands from the middle, which Lockstep never does.
                .useHashIndexQueue(false);
        try {
            options.maintNotificationsConfig(MaintNotificationsConfig.disabled());
        } catch (LinkageError _) {
            // Lettuce 6 has no maintenance notifications.
        }
        if (!deployment.supportsHandshake()) {
            options.protocolVersion(ProtocolVersion.RESP2);
        }
        if (reauthenticate) {
            options.reauthenticateBehavior(ClientOptions.ReauthenticateBehavior.ON_NEW_CREDENTIALS);
        }
        if (sslCustomizer != null) {
            options.sslOptions(SslOptions.builder()
                    .jdkSslProvider()
                    .handshakeTimeout(deployment.connectTimeout())
                    .sslContext(sslCustomizer)
                    .build());
        }
        return options.build();
    }
}
