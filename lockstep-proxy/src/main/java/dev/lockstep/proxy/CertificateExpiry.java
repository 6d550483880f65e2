package dev.lockstep.proxy;

import dev.lockstep.topology.internal.CertificateValidity;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/** Says when a certificate is overdue for renewal, by the same rule as {@code doctor}. */
final class CertificateExpiry {
    private CertificateExpiry() {}

    /** The warning for the first certificate of a PEM file; null if there is none. */
    static @Nullable String warning(Path file) {
        try {
            String pem = Files.readString(file, StandardCharsets.ISO_8859_1);
            // The file may begin with the key.
            byte[] first = pem.substring(Math.max(0, pem.indexOf("-----BEGIN CERTIFICATE")))
                    .getBytes(StandardCharsets.ISO_8859_1);
            return warning(
                    "The certificate in " + file,
                    CertificateFactory.getInstance("X.509").generateCertificate(new ByteArrayInputStream(first)));
        } catch (IOException | CertificateException _) {
            return null; // TlsContext reports a file that it cannot load
        }
    }

    /** @param subject begins the warning */
    static @Nullable String warning(String subject, Certificate certificate) {
        X509Certificate x509 = (X509Certificate) certificate;
        Instant end = x509.getNotAfter().toInstant();
        Duration remaining = Duration.between(Instant.now(), end);
        Duration total = Duration.between(x509.getNotBefore().toInstant(), end);
        if (!new CertificateValidity(remaining, total).expiresSoon()) {
            return null;
        }
        return subject + (remaining.isNegative() ? " expired at " : " expires at ") + end + ". Renew it";
    }
}
