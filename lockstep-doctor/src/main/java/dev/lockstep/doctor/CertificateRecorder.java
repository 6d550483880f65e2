package dev.lockstep.doctor;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.Causes;
import dev.lockstep.topology.internal.CertificateValidity;
import io.lettuce.core.resource.NettyCustomizer;
import io.netty.channel.Channel;
import io.netty.handler.ssl.SslHandler;
import java.security.cert.Certificate;
import java.security.cert.CertificateExpiredException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLPeerUnverifiedException;
import org.jspecify.annotations.Nullable;

/** Records the validity period of the server's certificate in every TLS handshake. */
final class CertificateRecorder implements NettyCustomizer {

    private record Validity(Instant from, Instant until) {

        /** Stands for an expired certificate that failed the handshake, whose dates are unknown. */
        static final Validity EXPIRED = new Validity(Instant.EPOCH, Instant.EPOCH);

        CertificateValidity at(Instant now) {
            return new CertificateValidity(Duration.between(now, until), Duration.between(from, until));
        }
    }

    private final Map<NodeAddress, Validity> validityByServer = new ConcurrentHashMap<>();

    /** The certificates by the address at which each server was contacted. */
    Map<NodeAddress, CertificateValidity> snapshot(Instant now) {
        Map<NodeAddress, CertificateValidity> result = new TreeMap<>();
        validityByServer.forEach((server, validity) -> result.put(server, validity.at(now)));
        return result;
    }

    @Override
    public void afterChannelInitialized(Channel channel) {
        SslHandler tls = channel.pipeline().get(SslHandler.class);
        if (tls != null) {
            tls.handshakeFuture().addListener(done -> onHandshake(tls.engine(), done.cause()));
        }
    }

    private void onHandshake(SSLEngine engine, @Nullable Throwable failure) {
        Validity validity = failure == null ? fromSession(engine) : fromFailure(failure);
        if (validity != null && engine.getPeerHost() != null) {
            validityByServer.put(new NodeAddress(engine.getPeerHost(), engine.getPeerPort()), validity);
        }
    }

    private static @Nullable Validity fromSession(SSLEngine engine) {
        try {
            Certificate[] chain = engine.getSession().getPeerCertificates();
            return chain.length > 0 && chain[0] instanceof X509Certificate leaf
                    ? new Validity(
                            leaf.getNotBefore().toInstant(), leaf.getNotAfter().toInstant())
                    : null;
        } catch (SSLPeerUnverifiedException _) {
            return null; // it showed none
        }
    }

    private static @Nullable Validity fromFailure(Throwable failure) {
        return Causes.find(failure, CertificateExpiredException.class) == null ? null : Validity.EXPIRED;
    }
}
