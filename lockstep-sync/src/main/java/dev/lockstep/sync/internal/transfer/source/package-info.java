/**
 * The source of a copy: its capabilities, the replication connection, and individual queries.
 *
 * <p>When the source fails over, {@link dev.lockstep.sync.internal.transfer.source.PsyncSource} connects to another node, and requests a partial
 * resynchronization. If the node cannot continue the stream, it sends a snapshot, and a full copy follows.
 *
 * <p>Does not depend on the target.
 */
@NullMarked
package dev.lockstep.sync.internal.transfer.source;

import org.jspecify.annotations.NullMarked;
