package dev.lockstep.sync.internal.copy.keywise;

/**
 * Schedules the rounds of a key-by-key copy. A round is due periodically, on request, after a flush, and after a gap. Confined to one
 * thread.
 *
 * <p>Rounds are numbered from 1. A round has <em>ended</em> when its scan is over. It has <em>completed</em> only if it also cannot have
 * missed a key, as it can while slots move. Only a completed round fulfils a request.
 */
final class RoundSchedule {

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
        request();
        firstAfterGapOrFlush = lastRequested;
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

    boolean hasEndedSinceGapOrFlush() {
        return lastEnded >= firstAfterGapOrFlush;
    }

    /** @param intervalNanos the time between two periodic rounds */
    boolean isDue(long nowNanos, long intervalNanos) {
        return hasOpenRequest() || nowNanos - lastEndNanos >= intervalNanos;
    }

    void onRoundStart() {
        lastStarted++;
    }

    void onRoundEnd(boolean visitedAllKeys, long nowNanos) {
        lastEnded = lastStarted;
        lastEndNanos = nowNanos;
        if (visitedAllKeys) {
            lastCompleted = lastStarted;
        }
    }
}
