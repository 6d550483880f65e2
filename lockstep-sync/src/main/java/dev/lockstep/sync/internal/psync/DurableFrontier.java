package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.sink.ReplicaWait;
import java.util.concurrent.TimeUnit;

/** The offset up to which the target holds everything even after a failover. Confined to one thread. */
final class DurableFrontier {
    /* A failover of the target loses data and checkpoints together, slot by slot. But a slot that lost writes looks
     * like a slot that had none. So the offset in the shard's record, from which the stream is read again, must be on
     * the replicas too. WAIT is sent every second on the connections that wrote. The recorded offset and the spool
     * advance only when the replicas have confirmed. */

    private static final long WAIT_EVERY_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final ReplicaWait replicated;
    private long unconfirmed;
    private long askedAt;
    private long offset;

    DurableFrontier(ReplicaWait replicated, long offset, long now) {
        this.replicated = replicated;
        this.offset = offset;
        this.askedAt = now;
    }

    /**
     * Sends WAIT, or checks its replies.
     *
     * @param frontier the offset up to which everything has been committed
     * @return whether the durable offset has moved
     */
    boolean poll(long frontier, long now) {
        if (replicated.isAsked()) {
            boolean confirmed = replicated.isAnswered() && replicated.take();
            offset = confirmed ? unconfirmed : offset;
            return confirmed;
        }
        if (frontier > offset && now - askedAt >= WAIT_EVERY_NANOS) {
            askedAt = now;
            unconfirmed = frontier;
            replicated.ask();
        }
        return false;
    }

    long offset() {
        return offset;
    }
}
