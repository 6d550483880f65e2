package dev.lockstep.format.internal.command;

import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** A sequence of commands and transactions. */
public interface UnitSource {

    /** Returns the next unit; null if none has arrived in time, or a file has ended. */
    @Nullable
    ReplicationUnit next(long waitNanos) throws IOException, InterruptedException;
}
