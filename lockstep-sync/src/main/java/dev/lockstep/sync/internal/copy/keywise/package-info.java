/**
 * The key-by-key copy, for sources that refuse PSYNC: each key that may have changed is read with DUMP and written with RESTORE. Changes
 * are found through change feeds (client tracking or keyspace notifications) and through <em>rounds</em>, which are full scans of both
 * sides.
 *
 * <ul>
 *   <li>A <em>worker</em> is a thread that copies all keys of some slots. A <em>dirty key</em> is one that it must read again.
 *   <li>A <em>gap</em> is a period in which notifications may have been lost. Only a round makes up for a gap, or for a flush.
 *   <li>DUMP of a large key blocks the source. So a repeated read is <em>deferred</em> until that primary's <em>cooldown</em> is over.
 *   <li>A <em>catch-up request</em> waits until the target has all earlier writes. While one is <em>urgent</em>, because a cut-over has
 *       stopped the application's writes, no read is deferred.
 * </ul>
 *
 * <p>docs/reference/sync-limits.md states the guarantees.
 */
@NullMarked
package dev.lockstep.sync.internal.copy.keywise;

import org.jspecify.annotations.NullMarked;
