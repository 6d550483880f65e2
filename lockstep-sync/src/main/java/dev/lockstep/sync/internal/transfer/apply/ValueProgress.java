package dev.lockstep.sync.internal.transfer.apply;

import dev.lockstep.format.internal.failure.RetryLaterException;

/** Receives the progress of one large value. It must not use the target's connections, on which a command may be half sent. */
@FunctionalInterface
public interface ValueProgress {

    ValueProgress NONE = _ -> {};

    /** @param fraction how much of the value has been sent, from 0 to 1 */
    void onSent(double fraction) throws RetryLaterException, InterruptedException;
}
