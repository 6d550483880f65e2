package dev.lockstep.sync.internal.transfer.spool;

import java.io.IOException;

/** The on-disk buffer for replication data has reached its size limit. It kept none of the offered bytes. */
public final class SpoolFullException extends IOException {

    private final String problem;

    SpoolFullException(long wantedBytes, long usedBytes, long limitBytes) {
        this("the spool directory is full (" + usedBytes + " of " + limitBytes + " bytes used, " + wantedBytes
                + " more needed)");
    }

    private SpoolFullException(String problem) {
        super(problem + ". Wait for the target to catch up, or allow a larger spool with --spool-size");
        this.problem = problem;
    }

    /** The message without its advice. */
    public String problem() {
        return problem;
    }
}
