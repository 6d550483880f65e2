package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.sync.internal.transfer.target.ReplicaWait;
import dev.lockstep.topology.Position;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Tracks the offset in a shard's stream up to which the target has all writes, even after its own failover. Confined to one thread. */
final class DurableOffset {
    /* A failover of the target loses data and per-slot checkpoints together. But a slot that lost writes looks like a slot that had none.
     * So everything before the stored resume offset must be on the replicas too. WAIT is sent every second on the connections that wrote.
     * The resume offset advances, and buffered stream data is released, only when the replicas have confirmed.
     *
     * WAIT blocks the writes behind it, so it is short, and a replica that lags for longer may never answer one in time. After such a
     * WAIT, the replicas' positions confirm the offset instead. */

    private static final long WAIT_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** The positions of the target's primaries when they had the stream up to an offset. Replicas that reach them confirm the offset. */
    private record PositionCheck(long offset, CompletableFuture<List<Position>> positions) {}

    private final ReplicaWait replicaWait;
    private @Nullable PositionCheck positionCheck;
    private long offsetAtWait;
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
        if (positionCheck != null && positionCheck.positions().isDone()) {
            List<Position> positions = positionCheck.positions().join();
            if (positions.isEmpty()) { // a primary hides its position
                positionCheck = null;
            } else if (replicaWait.haveReplicasReached(positions)) {
                return confirm(positionCheck.offset());
            }
        }
        if (replicaWait.isPending()) { // a WAIT has been sent
            if (!replicaWait.isAnswered()) {
                return false;
            }
            boolean haveReplicasConfirmed = replicaWait.consumeReplies();
            if (haveReplicasConfirmed) {
                return confirm(offsetAtWait);
            }
            if (positionCheck == null) {
                positionCheck = new PositionCheck(appliedOffset, replicaWait.readPositions());
            }
            return false;
        }
        if (appliedOffset > offset && nowNanos - lastWaitNanos >= WAIT_INTERVAL_NANOS) {
            lastWaitNanos = nowNanos;
            offsetAtWait = appliedOffset;
            replicaWait.sendWait();
        }
        return false;
    }

    private boolean confirm(long confirmedOffset) {
        offset = Math.max(offset, confirmedOffset);
        positionCheck = null;
        return true;
    }

    long offset() {
        return offset;
    }
}
