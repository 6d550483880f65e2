/**
 * The key-by-key copy, for sources that refuse PSYNC: each key that may have changed is read with DUMP and written with RESTORE. Changes
 * are found through change feeds (client tracking or keyspace notifications) and through <em>rounds</em>, which are full scans of both
 * sides.
 *
 * <p>A <em>dirty key</em> is one that must be read again. A <em>gap</em> is a period in which notifications may have been lost.
 *
 * <p>docs/reference/sync-limits.md states the guarantees.
 */
@NullMarked
package dev.lockstep.sync.internal.copy.keywise;

import org.jspecify.annotations.NullMarked;
