package dev.lockstep.watch.internal.alarm;

import java.io.IOException;

/** Says why a receiver did not take a message, without a secret. */
final class NotTaken extends IOException {

    private static final long serialVersionUID = 1;

    /** Whether the receiver saw the message, so that it may take another one. */
    final boolean refused;

    /** For how long the receiver wants no call. */
    final long pauseMillis;

    private NotTaken(String why, boolean refused, long pauseMillis) {
        super(why);
        this.refused = refused;
        this.pauseMillis = pauseMillis;
    }

    static NotTaken refused(String why) {
        return new NotTaken(why, true, 0);
    }

    /** The receiver is away or busy, and would take no other message either. */
    static NotTaken away(String why, long pauseMillis) {
        return new NotTaken(why, false, pauseMillis);
    }
}
