package dev.lockstep.proxy;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Tls;
import dev.lockstep.topology.internal.Causes;
import io.lettuce.core.SslVerifyMode;
import io.netty.channel.Channel;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLEngine;
import org.jspecify.annotations.Nullable;

/** Creates TLS handlers. It rebuilds its context at intervals, so that renewed certificates are used without a cost per connection. */
final class TlsContext {
    private static final long MAX_AGE_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final Deployment source;
    private final Tls tls;
    private JdkSslContext context;
    private long builtAtNanos;

    private TlsContext(Deployment source) {
        this.source = source;
        this.tls = Objects.requireNonNull(source.tls());
        this.context = build();
    }

    /** For connections to the data nodes; null if they do not use TLS. */
    static @Nullable TlsContext toServers(Deployment deployment, boolean withCertificate) {
        Tls tls = deployment.tls();
        if (tls == null) {
            return null;
        }
        return withCertificate
                ? new TlsContext(deployment)
                : ofFiles(new Tls(tls.verifyPeer(), tls.caFile(), null, null));
    }

    static TlsContext fromClients(Tls files) {
        try {
            return ofFiles(files);
        } catch (IllegalArgumentException e) {
            throw new ProxyException(String.valueOf(e.getMessage()).replaceAll("\\b(ca|cert|key)File\\b", "--tls-$1"));
        }
    }

    /** A deployment reads, checks and reloads the files. Its address is never used. */
    private static TlsContext ofFiles(Tls files) {
        return new TlsContext(Deployment.builder(Deployment.Mode.STANDALONE)
                .seed("localhost", 1)
                .tls(files)
                .build());
    }

    SslHandler connecting(Channel channel, NodeAddress server) {
        return current().newHandler(channel.alloc(), server.host(), server.port());
    }

    SslHandler accepting() {
        SSLEngine engine = current().context().createSSLEngine();
        engine.setUseClientMode(false);
        engine.setNeedClientAuth(tls.caFile() != null);
        return new SslHandler(engine);
    }

    private JdkSslContext current() {
        if (System.nanoTime() - builtAtNanos > MAX_AGE_NANOS) {
            context = build();
        }
        return context;
    }

    private JdkSslContext build() {
        builtAtNanos = System.nanoTime();
        try {
            SslContextBuilder builder = source.clientOptions()
                    .getSslOptions()
                    .createSslContextBuilder()
                    .endpointIdentificationAlgorithm(tls.verifyPeer() == SslVerifyMode.FULL ? "HTTPS" : null);
            if (tls.verifyPeer() == SslVerifyMode.NONE) {
                builder.trustManager(InsecureTrustManagerFactory.INSTANCE);
            }
            return (JdkSslContext) builder.build();
        } catch (IOException | GeneralSecurityException e) {
            throw new ProxyException("Cannot load the TLS certificates or private key: " + Causes.rootMessage(e));
        }
    }
}
