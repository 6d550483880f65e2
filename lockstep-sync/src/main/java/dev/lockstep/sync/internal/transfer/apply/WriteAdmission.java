package dev.lockstep.sync.internal.transfer.apply;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.rdb.ConvertedValue;
import dev.lockstep.sync.internal.transfer.target.TargetNode;
import java.io.IOException;

/** A memory check that runs before each write of a snapshot. It throws, ending the load, if the target node has no memory for the write. */
public interface WriteAdmission {

    /** Sends the caller's buffered requests to the node, and waits for all replies. */
    interface Drain {
        void run() throws RetryLaterException, InterruptedException;
    }

    /** Whether the target has room for values that are deleted but not yet freed. */
    boolean allowsLazyFree();

    /** Whether the target has room for what pieces add to its replication backlog, compared with compressed payloads. */
    boolean allowsPieces();

    /** The {@code admit} methods may be skipped for a node for which this is false. */
    boolean appliesTo(TargetNode primary);

    /** Returns false if the value must be written in parts, each of which is admitted by itself. */
    boolean admitValue(TargetNode primary, int nameLength, ConvertedValue value, Drain drain)
            throws IOException, RetryLaterException, InterruptedException;

    void admitCommand(TargetNode primary, RespCommand command, Drain drain)
            throws RetryLaterException, InterruptedException;
}
