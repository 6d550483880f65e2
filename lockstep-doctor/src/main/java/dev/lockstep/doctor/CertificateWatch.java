package dev.lockstep.doctor;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.Causes;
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

/** Notes in every TLS handshake until when the certificate of the server is valid. */
final class CertificateWatch implements NettyCustomizer {

    private record Validity(Instant from, Instant until) {

        /** Stands for an expired certificate that failed the handshake, whose dates are unknown. */
        static final Validity ENDED = new Validity(Instant.EPOCH, Instant.EPOCH);

        CertificateLife at(Instant now) {
            return new CertificateLife(Duration.between(now, until), Duration.between(from, until));
        }
    }

    private final Map<NodeAddress, Validity> seen = new ConcurrentHashMap<>();

    /** The certificates by the address at which each server was contacted. */
    Map<NodeAddress, CertificateLife> seen(Instant now) {
        Map<NodeAddress, CertificateLife> lives = new TreeMap<>();
        seen.forEach((server, validity) -> lives.put(server, validity.at(now)));
        return lives;
    }

    @Override
    public void afterChannelInitialized(Channel channel) {
        SslHandler tls = channel.pipeline().get(SslHandler.class);
        if (tls != null) {
            tls.handshakeFuture().addListener(done -> note(tls.engine(), done.cause()));
        }
    }

    private void note(SSLEngine engine, @Nullable Throwable failure) {
        Validity validity = failure == null ? shown(engine) : refused(failure);
        if (validity != null && engine.getPeerHost() != null) {
            seen.put(new NodeAddress(engine.getPeerHost(), engine.getPeerPort()), validity);
        }
    }

    private static @Nullable Validity shown(SSLEngine engine) {
        try {
            Certificate[] chain = engine.getSession().getPeerCertificates();
            return chain.length > 0 && chain[0] instanceof X509Certificate own
                    ? new Validity(
                            own.getNotBefore().toInstant(), own.getNotAfter().toInstant())
                    : null;
        } catch (SSLPeerUnverifiedException e) {
            return null; // it showed none
        }
    }

    private static @Nullable Validity refused(Throwable failure) {
        return Causes.find(failure, CertificateExpiredException.class) == null ? null : Validity.ENDED;
    }
}
