package dev.lockstep.spring.internal.connection;

import dev.lockstep.client.Exclusive;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * An exclusive connection with its permit from the {@link TransactionLimit}. Only {@link #release} may be called by several threads at
 * once.
 */
final class ExclusiveLease {

    private final TransactionLimit limit;
    private final Exclusive<byte[], byte[]> exclusive;
    private final AtomicBoolean holdsPermit;
    private final Thread owner = Thread.currentThread();

    /** @param key selects the shard; null if none is known yet */
    ExclusiveLease(ViewConnections connections, TransactionLimit limit, byte @Nullable [] key) {
        this.limit = limit;
        this.holdsPermit = new AtomicBoolean(limit.acquire());
        try {
            this.exclusive = connections.openExclusive(key);
        } catch (RuntimeException | Error e) {
            releasePermit();
            throw e;
        }
    }

    Exclusive<byte[], byte[]> exclusive() {
        return exclusive;
    }

    boolean isOpen() {
        return exclusive.connection().isOpen();
    }

    /**
     * Closes the connection and returns the permit. DISCARD keeps a connection with an open transaction reusable. It is safe only if no
     * other thread can still send a command, which would then run outside the transaction.
     */
    void release(boolean nativeApiExposed) {
        if (exclusive.connection().isMulti() && Thread.currentThread().equals(owner) && !nativeApiExposed) {
            exclusive.async().discard().whenComplete((reply, failure) -> close());
        } else {
            close();
        }
    }

    private void close() {
        exclusive.close();
        releasePermit();
    }

    private void releasePermit() {
        if (holdsPermit.getAndSet(false)) {
            limit.release();
        }
    }
}
