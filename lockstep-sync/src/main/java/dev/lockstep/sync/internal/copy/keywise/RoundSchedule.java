package dev.lockstep.sync.internal.copy.keywise;

/**
 * Schedules the rounds of a key-by-key copy. A round is due periodically, on request, after a flush, and after a gap in the source's change
 * notifications. Rounds are numbered from 1. Confined to one thread.
 */
final class RoundSchedule {

    // Round numbers. A round has "ended" when its scan is over, and "completed" only if it also cannot have missed a
    // key.
    private long lastStarted;
    private long lastEnded;
    private long lastCompleted;
    private long lastRequested = 1;
    private long firstAfterGapOrFlush = 1;
    private long firstAfterGap = 1;
    private long lastEndNanos;

    /** Asks for a round that begins after this call. */
    void request() {
        lastRequested = lastStarted + 1;
    }

    /** Requests a round because any change until now may have gone unreported. */
    void onGap() {
        onFlush();
        firstAfterGap = lastRequested;
    }

    /** Requests a round because keys may have vanished without a notification. Unlike after a gap, no write was missed. */
    void onFlush() {
        request();
        firstAfterGapOrFlush = lastRequested;
    }

    long lastRequested() {
        return lastRequested;
    }

    /** The first round that begins after the latest gap or flush. */
    long firstAfterGapOrFlush() {
        return firstAfterGapOrFlush;
    }

    /** The first round that begins after the latest gap. */
    long firstAfterGap() {
        return firstAfterGap;
    }

    boolean hasOpenRequest() {
        return lastCompleted < lastRequested;
    }

    /** Whether this round, or a later one, has visited every key. */
    boolean hasCompleted(long round) {
        return lastCompleted >= round;
    }

    boolean hasCompletedSinceGapOrFlush() {
        return hasCompleted(firstAfterGapOrFlush);
    }

    /** Whether a round has ended since the latest gap or flush, even if slots moved meanwhile. */
    boolean isCaughtUp() {
        return lastEnded >= firstAfterGapOrFlush;
    }

    /** @param intervalNanos the time between two periodic rounds */
    boolean isDue(long nowNanos, long intervalNanos) {
        return hasOpenRequest() || nowNanos - lastEndNanos >= intervalNanos;
    }

    void onRoundStart() {
        lastStarted++;
    }

    /** @param visitedAllKeys false if the round may have missed keys, so that it fulfils no request */
    void onRoundEnd(boolean visitedAllKeys, long nowNanos) {
        lastEnded = lastStarted;
        lastEndNanos = nowNanos;
        if (visitedAllKeys) {
            lastCompleted = lastStarted;
        }
    }
}
