package dev.lockstep.sync.internal.transfer.spool;

import java.io.IOException;

/** The rest of a snapshot will not arrive. The disk is not at fault. */
public final class SnapshotAbandonedException extends IOException {
    SnapshotAbandonedException(String reason) {
        super("The snapshot was discarded: " + reason);
    }
}
