package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.sync.internal.transfer.target.ReplicaWait;
import dev.lockstep.topology.Position;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the offset in a source shard's replication stream up to which the target has all writes, even after a failover of the target.
 * Confined to one thread.
 */
final class DurableOffset {
    /* A failover of the target loses data and per-slot checkpoints together. But a slot that lost writes looks like a slot that had none.
     * So everything before the stored resume offset must be on the replicas too. WAIT is sent every second on the connections that wrote.
     * The resume offset advances, and buffered stream data is released, only when the replicas have confirmed.
     *
     * WAIT blocks the writes behind it, so it is short, and a replica that lags for longer may never answer one in time. After such a
     * WAIT, the replicas' positions confirm the offset instead. */

    private static final long WAIT_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** The target's positions at a time when it had the stream up to an offset. */
    private record Barrier(long offset, CompletableFuture<List<Position>> positions) {}

    private final ReplicaWait replicaWait;
    private @Nullable Barrier barrier;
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
        if (barrier != null && barrier.positions().isDone()) {
            List<Position> positions = barrier.positions().join();
            if (positions.isEmpty()) {
                barrier = null;
            } else if (replicaWait.haveReplicasReached(positions)) {
                return confirm(barrier.offset());
            }
        }
        if (replicaWait.isPending()) {
            if (!replicaWait.isAnswered()) {
                return false;
            }
            if (replicaWait.consumeReplies()) {
                return confirm(unconfirmedOffset);
            }
            if (barrier == null) {
                barrier = new Barrier(appliedOffset, replicaWait.readPositions());
            }
            return false;
        }
        if (appliedOffset > offset && nowNanos - lastWaitNanos >= WAIT_INTERVAL_NANOS) {
            lastWaitNanos = nowNanos;
            unconfirmedOffset = appliedOffset;
            replicaWait.sendWait();
        }
        return false;
    }

    private boolean confirm(long confirmedOffset) {
        offset = Math.max(offset, confirmedOffset);
        barrier = null;
        return true;
    }

    long offset() {
        return offset;
    }
}
