package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.sink.ReplicaWait;
import java.util.concurrent.TimeUnit;

/**
 * Tracks the offset in a source shard's replication stream up to which the target has all writes, even after a failover of the target.
 * Confined to one thread.
 */
final class DurableOffset {
    /* A failover of the target loses data and per-slot checkpoints together. But a slot that lost writes looks like a slot that had none.
     * So everything before the stored resume offset must be on the replicas too. WAIT is sent every second on the connections that wrote.
     * The resume offset advances, and buffered stream data is released, only when the replicas have confirmed. */

    private static final long WAIT_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final ReplicaWait replicaWait;
    private long unconfirmedOffset;
    private long lastWaitNanos;
    private long offset;

    DurableOffset(ReplicaWait replicaWait, long offset, long nowNanos) {
        this.replicaWait = replicaWait;
        this.offset = offset;
        this.lastWaitNanos = nowNanos;
    }

    /**
     * Sends WAIT, or checks its replies.
     *
     * @param appliedOffset the offset up to which everything has been committed
     * @return whether the durable offset has moved
     */
    boolean poll(long appliedOffset, long nowNanos) {
        if (replicaWait.isPending()) {
            boolean confirmed = replicaWait.isAnswered() && replicaWait.consumeReplies();
            offset = confirmed ? unconfirmedOffset : offset;
            return confirmed;
        }
        if (appliedOffset > offset && nowNanos - lastWaitNanos >= WAIT_INTERVAL_NANOS) {
            lastWaitNanos = nowNanos;
            unconfirmedOffset = appliedOffset;
            replicaWait.sendWait();
        }
        return false;
    }

    long offset() {
        return offset;
    }
}
