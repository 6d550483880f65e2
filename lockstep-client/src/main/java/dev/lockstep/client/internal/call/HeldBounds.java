package dev.lockstep.client.internal.call;

import dev.lockstep.client.internal.runtime.Limits;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/** The limits on the number and the bytes of held calls. Several queues may share them. Thread-safe. */
public final class HeldBounds {

    private final int mostCalls;
    private final long mostBytes;
    private final AtomicInteger calls = new AtomicInteger();
    private final AtomicLong bytes = new AtomicLong();

    public HeldBounds(Limits limits) {
        this.mostCalls = limits.heldCalls();
        this.mostBytes = limits.heldBytes();
    }

    /** Why a call of this size cannot be held now; null if it can. Two threads that ask at once may both get null. */
    @Nullable
    String refusal(long size) {
        if (calls.get() >= mostCalls) {
            return mostCalls + " calls are already held (heldCalls)";
        }
        if (bytes.get() + size > mostBytes) {
            return "the held calls would exceed " + mostBytes + " bytes (heldBytes)";
        }
        return null;
    }

    void added(long size) {
        calls.incrementAndGet();
        bytes.addAndGet(size);
    }

    void removed(long size) {
        calls.decrementAndGet();
        bytes.addAndGet(-size);
    }
}
