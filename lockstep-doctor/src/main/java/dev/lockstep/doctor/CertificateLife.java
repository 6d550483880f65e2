package dev.lockstep.doctor;

import java.time.Duration;

/**
 * How long the certificate that a server showed will be valid.
 *
 * @param left not positive once it has ended
 * @param whole from its first day to its last
 */
record CertificateLife(Duration left, Duration whole) {

    private static final Duration SOON = Duration.ofDays(14);
    /** Automatic renewal begins before the last sixth of the validity, even for a certificate that is valid for one day. */
    private static final int LAST_PART = 6;

    boolean hasEnded() {
        return left.isNegative() || left.isZero();
    }

    boolean endsSoon() {
        return left.compareTo(SOON) < 0 && left.compareTo(whole.dividedBy(LAST_PART)) < 0;
    }
}
