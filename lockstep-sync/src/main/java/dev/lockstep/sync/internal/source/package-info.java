/**
 * The deployment that is copied: what it offers, a replication connection, and single questions.
 *
 * <p>When the source fails over, {@link dev.lockstep.sync.internal.source.PsyncSource} connects to another node. That node is asked
 * to continue the stream. If its history does not allow that, it sends a snapshot, and a full copy follows.
 *
 * <p>Knows nothing of the target.
 */
@NullMarked
package dev.lockstep.sync.internal.source;

import org.jspecify.annotations.NullMarked;
