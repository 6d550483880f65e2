package dev.lockstep.topology;

import io.lettuce.core.SslVerifyMode;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * How the connections of a deployment are encrypted and which certificates they trust.
 *
 * @param verifyPeer how far a server's certificate is checked: {@code FULL} chain and host name, {@code CA} the chain
 *     only, {@code NONE} nothing
 * @param caFile PEM certificates to trust; null: those that the JVM trusts
 * @param certFile PEM certificate chain of this client; null if the servers ask for none, or if it is in {@code keyFile}
 * @param keyFile PEM private key of that certificate, or a key store ({@code .p12}, {@code .pfx}) with both in it; null if the
 *     servers ask for none
 */
public record Tls(
        SslVerifyMode verifyPeer,
        @Nullable Path caFile,
        @Nullable Path certFile,
        @Nullable Path keyFile) {

    public Tls {
        if (certFile != null && keyFile == null) {
            throw new IllegalArgumentException(
                    "A client certificate requires a private key, but only certFile is set; set keyFile too. If one"
                            + " file contains both the certificate and the key, set only keyFile");
        }
    }

    /** Full verification against the certificates that the JVM trusts. */
    public static Tls verified() {
        return new Tls(SslVerifyMode.FULL, null, null, null);
    }
}
