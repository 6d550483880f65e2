package dev.lockstep.local;

import java.time.Duration;

/**
 * The network faults that a test proxy currently applies to a link or to one connection: traffic that is held back, and a delay. Any thread
 * sets them, and the proxy's thread reads them.
 */
final class LinkFaults {
    private volatile boolean requestsHeld;
    private volatile boolean repliesHeld;
    private volatile long delayNanos;

    void hold(boolean requests, boolean replies) {
        requestsHeld = requests;
        repliesHeld = replies;
    }

    void delay(Duration delay) {
        if (delay.isNegative()) {
            throw new IllegalArgumentException("The delay must not be negative, but was " + Deadline.format(delay));
        }
        delayNanos = delay.toNanos();
    }

    boolean requestsHeld() {
        return requestsHeld;
    }

    boolean repliesHeld() {
        return repliesHeld;
    }

    long delayNanos() {
        return delayNanos;
    }
}
