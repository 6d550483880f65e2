package dev.lockstep.sync.internal.transfer.source;

import dev.lockstep.sync.internal.transfer.spool.Generation;

/**
 * The state of a {@link PsyncSource}.
 *
 * <pre>
 * Connecting → Copying    a snapshot is requested, or the server begins a full copy
 *            → Streaming  it goes on from where the spool ends
 * Copying    → Streaming  the snapshot has arrived
 *            → Connecting the connection is lost: the snapshot is given up
 *            → Stopped    the spool cannot take the snapshot
 * Streaming  → Connecting the connection is lost, or given up
 *            → Waiting    the spool is full, or cannot be written
 * Waiting    → Connecting there is room again, or it is time to try again
 * any        → Stopped    it was closed
 * </pre>
 */
public sealed interface SourceState {

    /** Looks for a node that accepts the connection. */
    record Connecting() implements SourceState {}

    /** A snapshot is being prepared or received. */
    record Copying() implements SourceState {}

    /** The replication stream arrives, and is appended to this generation on disk. */
    record Streaming(Generation generation) implements SourceState {}

    /** Disconnected on purpose, because the spool cannot take more. */
    record Waiting() implements SourceState {}

    record Stopped(String reason) implements SourceState {}
}
