package dev.lockstep.sync.internal.verify.side;

import dev.lockstep.sync.SyncException;

/**
 * Paces the retries of failed reads at the source or the target, until nothing has succeeded for the deployment's timeout. Not thread-safe.
 */
public final class Retries {

    private static final long PAUSE_MILLIS = 60;

    /** A MOVED and an ASK are followed at once, since the slot may move on during a pause. */
    private static final int ATTEMPTS_PER_PAUSE = 3;

    private final Side side;
    private long lastSuccessNanos;
    private int failures;

    public Retries(Side side) {
        this.side = side;
        onSuccess();
    }

    public void onSuccess() {
        lastSuccessNanos = side.nanoClock().getAsLong();
    }

    /**
     * Records a failure, and returns when it is time to retry.
     *
     * @throws SyncException if it was tried for long enough
     */
    public void backOffOrThrow(String failure) throws InterruptedException {
        if (side.nanoClock().getAsLong() - lastSuccessNanos
                > side.retryTimeout().toNanos()) {
            throw new SyncException("Cannot read the " + side + ": " + failure + ". Gave up after "
                    + side.retryTimeout().toSeconds() + " s; run this command again when the servers are available");
        }
        if (++failures % ATTEMPTS_PER_PAUSE == 0) {
            Thread.sleep(PAUSE_MILLIS);
        }
    }
}
