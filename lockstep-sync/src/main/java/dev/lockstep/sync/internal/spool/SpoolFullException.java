package dev.lockstep.sync.internal.spool;

import java.io.IOException;

/** The on-disk buffer for replication data has reached its size limit. It kept none of the offered bytes. */
public final class SpoolFullException extends IOException {

    SpoolFullException(long wantedBytes, long usedBytes, long limitBytes) {
        super("the spool has " + usedBytes + " of at most " + limitBytes + " bytes and cannot take " + wantedBytes
                + " more; let the target catch up, or allow a larger spool (--spool-size)");
    }
}
