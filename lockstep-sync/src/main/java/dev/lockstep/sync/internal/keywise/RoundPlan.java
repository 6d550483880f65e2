package dev.lockstep.sync.internal.keywise;

/** Decides when a round is due, and knows which rounds were requested. Rounds are numbered from 1. Pure; confined to one thread. */
final class RoundPlan {

    private long begun;
    private long ended;
    private long completed;
    private long requested = 1;
    private long afterGapOrFlush = 1;
    private long afterGap = 1;
    private long endedAt;

    /** Asks for a round that begins after this call. */
    void request() {
        requested = begun + 1;
    }

    /** The feeds may have missed any change until now. */
    void noteGap() {
        noteFlush();
        afterGap = requested;
    }

    /** Keys may have vanished without a report. That needs a round too, but no write was missed. */
    void noteFlush() {
        request();
        afterGapOrFlush = requested;
    }

    /** The latest round that was asked for. */
    long requested() {
        return requested;
    }

    /** The first round that begins after the latest gap or flush. */
    long afterGapOrFlush() {
        return afterGapOrFlush;
    }

    /** The first round that begins after the latest gap. */
    long afterGap() {
        return afterGap;
    }

    boolean hasOpenRequest() {
        return completed < requested;
    }

    /** Whether this round, or a later one, has met every key. */
    boolean hasCompleted(long round) {
        return completed >= round;
    }

    /** Whether a round has ended since the latest gap or flush, even if slots moved meanwhile. */
    boolean isCaughtUp() {
        return ended >= afterGapOrFlush;
    }

    /** @param pause the nanoseconds between two rounds that nobody has asked for */
    boolean isDue(long now, long pause) {
        return hasOpenRequest() || now - endedAt >= pause;
    }

    void begin() {
        begun++;
    }

    /** @param metAllKeys false if the round may have missed keys, so that it fulfils no request */
    void end(boolean metAllKeys, long now) {
        ended = begun;
        endedAt = now;
        if (metAllKeys) {
            completed = begun;
        }
    }
}
