package dev.lockstep.sync.verify;

import dev.lockstep.sync.SyncException;
import java.util.function.LongSupplier;

/** Retries failures on one side, until nothing has worked for the deployment's timeout. Not thread-safe. */
final class Retries {

    private static final long PAUSE_MILLIS = 20;

    private final Side side;
    private final LongSupplier clock;
    private long workedAt;

    Retries(Side side) {
        this.side = side;
        this.clock = side.clock();
        this.workedAt = clock.getAsLong();
    }

    void worked() {
        workedAt = clock.getAsLong();
    }

    /**
     * Records a failure, and returns when it is time to retry.
     *
     * @throws SyncException if it was tried for long enough
     */
    void failed(String failure) throws InterruptedException {
        if (clock.getAsLong() - workedAt > side.patience().toNanos()) {
            throw new SyncException("The " + side + " cannot be read: " + failure + ". It was tried for "
                    + side.patience().toSeconds() + " s; when its servers answer again, run this again");
        }
        Thread.sleep(PAUSE_MILLIS);
    }
}
