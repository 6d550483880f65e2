package dev.lockstep.sync.internal.backup.archive;

import java.io.IOException;

/** Thrown if a restore could not parse the data that a backup was about to add to a run. Only a new snapshot can help. */
public final class UnreadableDataException extends IOException {
    UnreadableDataException(String message) {
        super(message);
    }
}
