package dev.lockstep.client.internal.call;

import dev.lockstep.client.internal.runtime.Limits;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Limits the number and total size of held calls: commands queued while no primary can take them. Several queues may share an instance.
 * Thread-safe.
 */
public final class HeldCallLimits {

    private final int maxCalls;
    private final long maxBytes;
    private final AtomicInteger calls = new AtomicInteger();
    private final AtomicLong bytes = new AtomicLong();

    public HeldCallLimits(Limits limits) {
        this.maxCalls = limits.maxHeldCalls();
        this.maxBytes = limits.maxHeldBytes();
    }

    /** Why a call of this size cannot be held now; null if it can. Two threads that ask at once may both get null. */
    @Nullable
    String rejectionReason(long sizeBytes) {
        if (calls.get() >= maxCalls) {
            return "the limit of " + maxCalls + " waiting calls is reached (heldCalls)";
        }
        if (bytes.get() + sizeBytes > maxBytes) {
            return "the waiting calls would exceed " + maxBytes + " bytes (heldBytes)";
        }
        return null;
    }

    void onAdded(long sizeBytes) {
        calls.incrementAndGet();
        bytes.addAndGet(sizeBytes);
    }

    void onRemoved(long sizeBytes) {
        calls.decrementAndGet();
        bytes.addAndGet(-sizeBytes);
    }
}
