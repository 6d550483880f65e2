package dev.lockstep.sync.internal.rdb;

import dev.lockstep.sync.internal.failure.RetryLaterException;

/** Receives a payload piece by piece. */
public interface Chunks {
    /** @param data is overwritten after the call */
    void take(byte[] data, int length) throws InterruptedException, RetryLaterException;
}
