package dev.lockstep.sync.internal.keywise;

/** Decides when a round is due, and knows which ones are owed. Rounds are known by their numbers. Pure; confined to one thread. */
final class RoundPlan {

    private long begun;
    private long ended;
    private long whole;
    private long owed = 1;
    private long afterGap = 1;
    private long afterLoss = 1;
    private long endedAt;

    /** Asks for a round that begins after this call. */
    void owe() {
        owed = begun + 1;
    }

    /** Changes may have gone untold until now. */
    void gap() {
        flush();
        afterLoss = owed;
    }

    /** Keys may have vanished untold. That is a gap too, but it hides no write. */
    void flush() {
        owe();
        afterGap = owed;
    }

    /** The latest round that was asked for. */
    long owed() {
        return owed;
    }

    /** The round that makes up for the latest gap. */
    long afterGap() {
        return afterGap;
    }

    /** As {@link #afterGap}, without the flushes. */
    long afterLoss() {
        return afterLoss;
    }

    boolean isOwing() {
        return whole < owed;
    }

    /** Whether this round, or a later one, has met every key. */
    boolean hasDone(long round) {
        return whole >= round;
    }

    /** Whether a round has ended since the latest gap, even if slots moved under it. */
    boolean isCaughtUp() {
        return ended >= afterGap;
    }

    /** @param pause the nanoseconds between two rounds that nobody has asked for */
    boolean isDue(long now, long pause) {
        return isOwing() || now - endedAt >= pause;
    }

    void begin() {
        begun++;
    }

    /** @param wasWhole false if keys may have escaped it, so that it does not pay what was owed */
    void end(boolean wasWhole, long now) {
        ended = begun;
        endedAt = now;
        if (wasWhole) {
            whole = begun;
        }
    }
}
