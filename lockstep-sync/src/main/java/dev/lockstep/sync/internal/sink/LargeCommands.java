package dev.lockstep.sync.internal.sink;

import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** The memory that all shards share for commands which are too large for their own. Thread-safe. */
public final class LargeCommands {
    /* A shard learns how large a command is only while it reads it, so several may each hold a part of one when the memory is used up.
     * Therefore one shard at a time may go beyond the bound. */

    private final long most;
    private long taken;
    private @Nullable Claim beyond;

    public LargeCommands(long most) {
        this.most = most;
    }

    public Claim newClaim() {
        return new Claim();
    }

    /** What one shard holds. */
    public final class Claim implements AutoCloseable {

        private long bytes;

        /** Makes the claim this large. Returns false after the wait if there is no room. */
        public boolean growTo(long wanted, long waitNanos) throws InterruptedException {
            synchronized (LargeCommands.this) {
                if (wanted > bytes && taken - bytes + wanted > most && !equals(beyond)) {
                    if (beyond != null) {
                        TimeUnit.NANOSECONDS.timedWait(LargeCommands.this, waitNanos);
                        return false;
                    }
                    beyond = this;
                }
                taken += Math.max(0, wanted - bytes);
                bytes = Math.max(bytes, wanted);
                return true;
            }
        }

        public void shrinkTo(long needed) {
            if (needed < bytes) { // only its own thread changes that
                synchronized (LargeCommands.this) {
                    taken -= bytes - needed;
                    bytes = needed;
                    if (needed == 0) {
                        stepAside();
                    }
                }
            }
        }

        /** Lets another shard go beyond the bound. Call it while this one waits for anything but the target. */
        public void stepAside() {
            synchronized (LargeCommands.this) {
                if (equals(beyond)) {
                    beyond = null;
                }
                LargeCommands.this.notifyAll();
            }
        }

        @Override
        public void close() {
            shrinkTo(0);
        }
    }
}
