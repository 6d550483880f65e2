package dev.lockstep.sync.internal.transfer.source;

import dev.lockstep.sync.internal.transfer.spool.Generation;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.NodeAddress;
import org.jspecify.annotations.Nullable;

/** Receives the events of a shard's replication connection on its event loop, which must not be blocked. The data goes to the spool. */
public interface SourceListener {

    /**
     * A full copy begins. Its snapshot and what follows it arrive in this generation, which can be read at once.
     *
     * @param former the generation that the node refused to continue; null if there was none
     * @param reason the reason for the full copy
     */
    default void onFullCopyStarted(
            Generation generation, @Nullable Generation former, NodeAddress node, String reason) {}

    default void onSnapshotReceived(Generation generation) {}

    /** The stream goes on from the generation's end, without a gap. */
    default void onStreamResumed(Generation generation, NodeAddress node) {}

    /** The connection is lost, or was given up. If a snapshot was arriving, its generation is discarded. */
    default void onDisconnected(Message reason) {}

    /** A node refused the connection. The source retries; some refusals need an operator to fix their cause first. */
    default void onRefused(Message reason) {}

    /** Nothing is received for now: the spool is full or cannot be written, or the node has not begun its snapshot. */
    default void onPaused(Message reason) {}

    default void onStopped(String reason) {}
}
