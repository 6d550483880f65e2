package dev.lockstep.sync.internal.apply;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.sink.TargetNode;
import dev.lockstep.sync.internal.rdb.Conversion;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.io.IOException;

/** Is asked before the writes of a snapshot, and ends the copy by throwing if a node has no memory for them. */
public interface WriteAdmission {

    /** Sends the caller's gathered requests for the node, and waits for all replies. */
    interface Drain {
        void run() throws RetryLaterException, InterruptedException;
    }

    /** The other methods may be skipped for a node for which this is false. */
    boolean watches(TargetNode primary);

    /** Returns false if the value must be written in parts, each of which is admitted by itself. */
    boolean admitValue(TargetNode primary, int nameLength, Conversion value, Drain drain)
            throws IOException, RetryLaterException, InterruptedException;

    void admitCommand(TargetNode primary, CommandWords words, Drain drain)
            throws RetryLaterException, InterruptedException;
}
