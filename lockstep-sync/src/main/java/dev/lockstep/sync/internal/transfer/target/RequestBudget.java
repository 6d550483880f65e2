package dev.lockstep.sync.internal.transfer.target;

import java.util.concurrent.atomic.AtomicInteger;

/** Divides one source shard's memory for in-flight requests among the target nodes that it writes to. Thread-safe. */
public final class RequestBudget {

    /* The slots of a source shard are often on one node of the target, so only the nodes that get data count. */

    private static final int MAX_BYTES = 4 << 20;
    private static final int MIN_BYTES = 4 << 10;

    private final MemoryBudget memory;
    private final AtomicInteger activeNodes = new AtomicInteger();

    public RequestBudget(MemoryBudget memory) {
        this.memory = memory;
    }

    void addActiveNode() {
        activeNodes.incrementAndGet();
    }

    /** How many bytes one node may leave unanswered before a send waits. */
    int maxInFlightBytes() {
        long share = memory.bytesPerShard(MemoryBudget.Use.REQUESTS) / Math.max(1, activeNodes.get());
        return Math.clamp(share, MIN_BYTES, MAX_BYTES);
    }
}
