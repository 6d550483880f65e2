package dev.lockstep.topology.internal;

import java.time.Duration;

/**
 * The validity period of a TLS certificate.
 *
 * @param remaining zero or negative once it has expired
 * @param total from notBefore to notAfter
 */
public record CertificateValidity(Duration remaining, Duration total) {

    private static final Duration WARNING_PERIOD = Duration.ofDays(14);
    /** Automatic renewal begins before the last sixth of the validity, even for a certificate that is valid for one day. */
    private static final int RENEWAL_DIVISOR = 6;

    public boolean isExpired() {
        return !remaining.isPositive();
    }

    public boolean expiresSoon() {
        return remaining.compareTo(WARNING_PERIOD) < 0 && remaining.compareTo(total.dividedBy(RENEWAL_DIVISOR)) < 0;
    }
}
