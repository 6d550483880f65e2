package dev.lockstep.sync.internal.source;

import dev.lockstep.sync.internal.spool.Generation;
import dev.lockstep.topology.NodeAddress;
import org.jspecify.annotations.Nullable;

/** Receives the events of a {@link PsyncSource} on its event loop, which must not be blocked. */
public interface SourceListener {

    /**
     * A full copy begins. Its snapshot and what follows it arrive in this generation, which can be read at once.
     *
     * @param former the generation that the node refused to continue; null if there was none
     * @param why the reason for the full copy
     */
    default void copyBegan(Generation generation, @Nullable Generation former, NodeAddress node, String why) {}

    /** The snapshot is complete. */
    default void snapshotArrived(Generation generation) {}

    /** The stream goes on from the generation's end, without a gap. */
    default void continued(Generation generation, NodeAddress node) {}

    /** The connection is lost, or was given up. If a snapshot was arriving, its generation is discarded. */
    default void disconnected(String why) {}

    /** A node refused the connection. The source retries; some refusals need an operator to fix their cause first. */
    default void refused(String why) {}

    /** Nothing is received for now, so that nothing is lost: the spool is full, or cannot be written. */
    default void waiting(String why) {}

    /** The source has stopped for good. */
    default void stopped(String why) {}
}
