package dev.lockstep.topology.internal.tls;

import dev.lockstep.topology.Tls;
import io.lettuce.core.SslVerifyMode;
import io.netty.handler.ssl.SslContextBuilder;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import org.jspecify.annotations.Nullable;

/**
 * The source of certificates and keys: the application's {@link SSLContext} or, if that is null, the files of a {@link Tls}.
 *
 * @param parameters has the protocols and cipher suites to use with the context; null for the defaults
 * @param keyPassword decrypts the private key file
 */
public record TlsSource(
        @Nullable SSLContext sslContext, @Nullable SSLParameters parameters, Supplier<@Nullable String> keyPassword) {

    /** @throws IllegalArgumentException if the files cannot be used, or are named beside a context */
    public Consumer<SslContextBuilder> sslCustomizer(Tls tls) {
        if (sslContext == null) {
            return new TlsFiles(tls, keyPassword)::applyTo;
        }
        if (tls.caFile() != null || tls.keyFile() != null || tls.verifyPeer() == SslVerifyMode.NONE) {
            throw new IllegalArgumentException("An SSLContext defines its own trust store and client certificate, so it"
                    + " cannot be combined with caFile, certFile, keyFile or verifyPeer=none");
        }
        Consumer<SslContextBuilder> withContext = new FixedSslContextProvider(sslContext)::applyTo;
        return withContext.andThen(this::applyParameters);
    }

    private void applyParameters(SslContextBuilder ssl) {
        if (parameters != null && parameters.getProtocols() != null) {
            ssl.protocols(parameters.getProtocols());
        }
        if (parameters != null && parameters.getCipherSuites() != null) {
            ssl.ciphers(List.of(parameters.getCipherSuites()));
        }
    }
}
