package dev.lockstep.topology.internal.tls;

import dev.lockstep.topology.Tls;
import io.lettuce.core.SslVerifyMode;
import io.netty.handler.ssl.SslContextBuilder;
import java.util.function.Consumer;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;

/**
 * Where certificates and keys come from: from the files of a {@link Tls}, or from a context that is ready.
 *
 * @param keyPassword opens the private key of the files
 */
public record TlsSource(@Nullable SSLContext ready, Supplier<@Nullable String> keyPassword) {

    /** @throws IllegalArgumentException if the files cannot be used, or are named beside a context */
    public Consumer<SslContextBuilder> keysOf(Tls tls) {
        if (ready == null) {
            return new TlsFiles(tls, keyPassword)::use;
        }
        if (tls.caFile() != null || tls.keyFile() != null || tls.verifyPeer() == SslVerifyMode.NONE) {
            throw new IllegalArgumentException("An SSLContext is given, which says whom to trust and which certificate"
                    + " to show; leave out caFile, certFile, keyFile and verifyPeer=none, or the context");
        }
        return new GivenSslContext(ready)::use;
    }
}
