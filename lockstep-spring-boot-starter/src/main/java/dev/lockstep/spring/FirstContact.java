package dev.lockstep.spring;

import dev.lockstep.client.Lockstep;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/** The moment at which a new client can send its first call. Until then it knows nothing of the endpoint. Thread-safe. */
final class FirstContact {

    /** Counted from the client's start, so an application whose Redis is down mostly spends it on its other beans. */
    private static final long PATIENCE = TimeUnit.SECONDS.toNanos(3);

    private static final long PAUSE = TimeUnit.MILLISECONDS.toNanos(5);

    private final Lockstep lockstep;
    private final long began = System.nanoTime();
    private volatile long timeoutNanos = PATIENCE;
    private volatile boolean made;

    FirstContact(Lockstep lockstep) {
        this.lockstep = lockstep;
    }

    /** For tests, which must not depend on how fast an application starts. */
    void setTimeout(Duration timeout) {
        timeoutNanos = timeout.toNanos();
    }

    boolean isMade() {
        if (!made && lockstep.trouble() == null) {
            made = true;
        }
        return made;
    }

    /** Waits for it, but only in the client's first seconds. Sends nothing. */
    void await() {
        while (!isMade()
                && System.nanoTime() - began < timeoutNanos
                && !Thread.currentThread().isInterrupted()) {
            LockSupport.parkNanos(PAUSE);
        }
    }
}
