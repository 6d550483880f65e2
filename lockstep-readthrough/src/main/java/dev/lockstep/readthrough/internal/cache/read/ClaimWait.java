package dev.lockstep.readthrough.internal.cache.read;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** One read's wait for another reader that holds the claim of its key. Not thread-safe. */
final class ClaimWait {

    private static final long INITIAL_BACKOFF_NANOS = TimeUnit.MILLISECONDS.toNanos(1);
    private static final long MAX_BACKOFF_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    private long deadlineNanos;
    private long backoffNanos = INITIAL_BACKOFF_NANOS;

    /** Whether the wait goes on past its deadline, because this process is still loading the key. */
    private boolean isExtended;

    ClaimWait(long deadlineNanos) {
        this.deadlineNanos = deadlineNanos;
    }

    /**
     * Waits until the key is worth reading again. Returns false at once if the read should give up.
     *
     * @param localClaimEnded null unless this process holds the claim
     * @param hasOlderLoad whether an uncached load would first have to wait for another load
     */
    boolean await(long nowNanos, @Nullable CompletableFuture<Void> localClaimEnded, BooleanSupplier hasOlderLoad) {
        long remainingNanos = deadlineNanos - nowNanos;
        if (remainingNanos <= 0) {
            // Past the deadline, giving up is useless while an older load of this process runs: the loader would queue
            // behind it. So wait on until that load and its claim have ended, and then allow one more read.
            boolean wasExtended = isExtended;
            isExtended = hasOlderLoad.getAsBoolean() || (wasExtended && localClaimEnded != null);
            if (!(isExtended || wasExtended) || Thread.currentThread().isInterrupted()) {
                return false;
            }
            remainingNanos = MAX_BACKOFF_NANOS;
        }
        try {
            if (localClaimEnded == null) {
                TimeUnit.NANOSECONDS.sleep(Math.min(backoffNanos, remainingNanos));
            } else {
                localClaimEnded.get(remainingNanos, TimeUnit.NANOSECONDS);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            deadlineNanos = nowNanos;
        } catch (ExecutionException | TimeoutException e) {
            // The read looks at the key again.
        }
        backoffNanos = Math.min(2 * backoffNanos, MAX_BACKOFF_NANOS);
        return true;
    }
}
