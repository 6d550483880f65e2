package dev.lockstep.client.internal.route;

import java.util.concurrent.atomic.AtomicIntegerArray;

/** Tracks the threads that have looked up a slot's owner, but have not yet handed their call to it. Thread-safe. */
final class DispatchBarrier {
    /* When a slot changes its owner, a thread may have read the old owner and not yet queued its call there. The move must wait for
     * those threads, but not for later ones. So each thread increments a counter when it enters, and decrements it when it leaves.
     * There are several counters, far apart in memory, to avoid contention. Once a counter was zero after the change, only threads
     * that see the change can raise it. */

    private static final int STRIPES = 16;
    private static final int STRIPE_PADDING = 32;

    private final AtomicIntegerArray activeCounts = new AtomicIntegerArray(STRIPES * STRIPE_PADDING);

    /** Returns the stripe to pass to {@link #leave}. */
    int enter() {
        int stripe = ((int) Thread.currentThread().threadId() & (STRIPES - 1)) * STRIPE_PADDING;
        activeCounts.getAndIncrement(stripe);
        return stripe;
    }

    void leave(int stripe) {
        activeCounts.getAndDecrement(stripe);
    }

    /** Begins to wait for the threads that are inside now. */
    Wait startWait() {
        return new Wait();
    }

    /** The wait for the threads that were inside at one moment. Only one thread at a time may use it. */
    final class Wait {

        private int remainingStripes = STRIPES;

        /** Whether all those threads have left. */
        boolean isDone() {
            while (remainingStripes > 0 && activeCounts.get((remainingStripes - 1) * STRIPE_PADDING) == 0) {
                remainingStripes--;
            }
            return remainingStripes == 0;
        }
    }
}
