package dev.lockstep.sync.internal.transfer.target;

import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** A memory budget that all source shards share for replicated commands which exceed a shard's own budget. Thread-safe. */
public final class LargeCommandBudget {
    /* A shard learns the size of a command only while reading it. When the budget runs out, several shards may each hold a partial command
     * and would wait for each other forever. So one shard at a time may exceed the limit. */

    private final long maxBytes;
    private long reservedBytes;
    private @Nullable Reservation overLimitHolder;

    public LargeCommandBudget(long maxBytes) {
        this.maxBytes = maxBytes;
    }

    public Reservation newReservation() {
        return new Reservation();
    }

    /** The bytes that one shard has reserved. */
    public final class Reservation implements AutoCloseable {

        private long bytes;

        /**
         * Grows the reservation to the given size. If the budget is exhausted, this shard becomes the one that may exceed it.
         *
         * @return false, after waiting up to {@code waitNanos}, if another shard already exceeds the budget; the caller then tries again
         */
        public boolean growTo(long wantedBytes, long waitNanos) throws InterruptedException {
            synchronized (LargeCommandBudget.this) {
                if (wantedBytes > bytes && reservedBytes - bytes + wantedBytes > maxBytes && !equals(overLimitHolder)) {
                    if (overLimitHolder != null) {
                        TimeUnit.NANOSECONDS.timedWait(LargeCommandBudget.this, waitNanos);
                        return false;
                    }
                    overLimitHolder = this;
                }
                reservedBytes += Math.max(0, wantedBytes - bytes);
                bytes = Math.max(bytes, wantedBytes);
                return true;
            }
        }

        public void shrinkTo(long neededBytes) {
            if (neededBytes < bytes) { // only the owning thread changes bytes
                synchronized (LargeCommandBudget.this) {
                    reservedBytes -= bytes - neededBytes;
                    bytes = neededBytes;
                    if (neededBytes == 0) {
                        releaseOverLimit();
                    }
                }
            }
        }

        /** Lets another shard exceed the limit. Call it while this one waits for anything but the target. */
        public void releaseOverLimit() {
            synchronized (LargeCommandBudget.this) {
                if (equals(overLimitHolder)) {
                    overLimitHolder = null;
                }
                LargeCommandBudget.this.notifyAll();
            }
        }

        @Override
        public void close() {
            shrinkTo(0);
        }
    }
}
