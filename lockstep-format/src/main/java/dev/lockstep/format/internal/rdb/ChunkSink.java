package dev.lockstep.format.internal.rdb;

import dev.lockstep.format.internal.failure.RetryLaterException;

/** Receives a RESTORE payload chunk by chunk. */
public interface ChunkSink {
    /** @param data is overwritten after the call */
    void accept(byte[] data, int length) throws InterruptedException, RetryLaterException;
}
