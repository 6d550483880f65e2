/**
 * Tracks the replication positions that each session has seen, and whether they survive failovers. Performs no I/O. Start at
 * {@code ReadFloor}.
 *
 * <ul>
 *   <li>A <em>history</em> is the writes under one replication ID.
 *   <li>A <em>position</em> is a replication ID and an offset. A <em>mark</em> is a placeholder for the position of the commands between
 *       two INFOs on a link, which the second INFO resolves.
 *   <li>A <em>lineage</em> is the primary's replication ID with its ancestors. A promoted replica reports its parent and the offset
 *       at which it left it, so offsets keep counting along a lineage.
 *   <li>A session's <em>read floor</em> is the lowest position that it may read from. A <em>token</em> is a read floor as text.
 *   <li>A <em>rollback</em> means that a failover has lost data that a session had seen. A <em>repair</em> deletes the keys of lost writes.
 * </ul>
 */
@NullMarked
package dev.lockstep.client.internal.history;

import org.jspecify.annotations.NullMarked;
