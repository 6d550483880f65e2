package dev.lockstep.sync.internal.spool;

import java.io.IOException;

/** The on-disk buffer for replication data has reached its size limit. It kept none of the offered bytes. */
public final class SpoolFullException extends IOException {

    SpoolFullException(long wantedBytes, long usedBytes, long limitBytes) {
        super("the spool directory is full (" + usedBytes + " of " + limitBytes + " bytes used, " + wantedBytes
                + " more needed). Wait for the target to catch up, or allow a larger spool with" + " --spool-size");
    }
}
