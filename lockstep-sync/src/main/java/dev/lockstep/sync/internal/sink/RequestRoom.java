package dev.lockstep.sync.internal.sink;

import java.util.concurrent.atomic.AtomicInteger;

/** Divides one shard's memory for requests among the nodes that it writes to. Thread-safe. */
public final class RequestRoom {

    /* The slots of a source shard are often on one node of the target, so only the nodes that get data count. */

    private static final int MOST_BYTES = 4 << 20;
    private static final int LEAST_BYTES = 4 << 10;

    private final MemoryBudget memory;
    private final AtomicInteger nodes = new AtomicInteger();

    public RequestRoom(MemoryBudget memory) {
        this.memory = memory;
    }

    /** One more node gets data. */
    void enter() {
        nodes.incrementAndGet();
    }

    /** How many bytes one node may leave unanswered before a send waits. */
    int bytes() {
        long share = memory.share(MemoryBudget.Use.REQUESTS) / Math.max(1, nodes.get());
        return (int) Math.max(LEAST_BYTES, Math.min(MOST_BYTES, share));
    }
}
