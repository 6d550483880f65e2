package dev.lockstep.sync.internal.spool;

import java.io.IOException;

/** A spool has reached its limit. It kept none of the offered bytes. */
public final class SpoolFullException extends IOException {

    SpoolFullException(long wanted, long used, long limit) {
        super("the spool has " + used + " of at most " + limit + " bytes and cannot take " + wanted
                + " more; let the target catch up, or allow a larger spool");
    }
}
