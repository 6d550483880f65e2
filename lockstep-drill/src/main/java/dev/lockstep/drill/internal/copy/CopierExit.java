package dev.lockstep.drill.internal.copy;

import java.io.Serializable;

/**
 * The end of a copier that the drill has not killed.
 *
 * @param lastOutput the error that ended it, or else a description of the cause
 */
record CopierExit(Cause cause, String lastOutput) implements Serializable {

    enum Cause {
        CANNOT_START,
        SOURCE_LOST_DATA,
        FAILED,
        CUT_OVER
    }

    boolean hadStartedCopying() {
        return cause != Cause.CANNOT_START;
    }
}
