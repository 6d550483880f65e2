package dev.lockstep.sync.verify;

import dev.lockstep.sync.SyncException;

/** Retries failures on one side, until nothing has worked for the deployment's timeout. Not thread-safe. */
final class Retries {

    private static final long PAUSE_MILLIS = 20;

    private final Side side;
    private long workedAt;

    Retries(Side side) {
        this.side = side;
        worked();
    }

    void worked() {
        workedAt = side.clock().getAsLong();
    }

    /**
     * Records a failure, and returns when it is time to retry.
     *
     * @throws SyncException if it was tried for long enough
     */
    void failed(String failure) throws InterruptedException {
        if (side.clock().getAsLong() - workedAt > side.patience().toNanos()) {
            throw new SyncException("The " + side + " cannot be read: " + failure + ". It was tried for "
                    + side.patience().toSeconds() + " s; when its servers answer again, run this again");
        }
        Thread.sleep(PAUSE_MILLIS);
    }
}
