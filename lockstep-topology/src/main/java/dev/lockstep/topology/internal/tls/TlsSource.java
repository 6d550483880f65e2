package dev.lockstep.topology.internal.tls;

import dev.lockstep.topology.Tls;
import io.lettuce.core.SslVerifyMode;
import io.netty.handler.ssl.SslContextBuilder;
import java.util.function.Consumer;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;

/**
 * The source of certificates and keys: the application's {@link SSLContext} or, if that is null, the files of a {@link Tls}.
 *
 * @param keyPassword decrypts the private key file
 */
public record TlsSource(@Nullable SSLContext sslContext, Supplier<@Nullable String> keyPassword) {

    /** @throws IllegalArgumentException if the files cannot be used, or are named beside a context */
    public Consumer<SslContextBuilder> sslCustomizer(Tls tls) {
        if (sslContext == null) {
            return new TlsFiles(tls, keyPassword)::applyTo;
        }
        if (tls.caFile() != null || tls.keyFile() != null || tls.verifyPeer() == SslVerifyMode.NONE) {
            throw new IllegalArgumentException("An SSLContext defines its own trust store and client certificate, so it"
                    + " cannot be combined with caFile, certFile, keyFile or verifyPeer=none");
        }
        return new FixedSslContextProvider(sslContext)::applyTo;
    }
}
