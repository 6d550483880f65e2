/**
 * A Redis cache in front of a database. At its default consistency level, {@code NEVER_OLDER}, a read that begins after a commit never gets
 * an older value, even during failovers. This page describes that level. A {@code SOON_EQUAL} cache uses no database locks or tables and
 * may return older values, as may a cache that is allowed to load from database replicas.
 *
 * <p><b>Slow loads.</b> A writer takes a lock in the database, deletes the key in Redis, and commits. After a miss, a reader sets a
 * <em>claim</em> (a unique placeholder) at the key, checks that the lock is free, loads, and stores the value only if its claim is still
 * there. So a load that misses a commit either finds the lock held or loses its claim.
 *
 * <p><b>Redis failovers.</b> A promoted replica may lack a deletion. So a database row, the <em>gate</em>, records the replication ID of
 * each Redis primary, with a random <em>epoch ID</em> that every entry carries. Readers ignore replies with another replication ID.
 * Recording the new replication ID replaces the epoch ID, which invalidates all entries of that shard.
 *
 * <p>Start with {@link dev.lockstep.readthrough.CachedDatabase}, which creates each {@link dev.lockstep.readthrough.ReadThrough}. The
 * implementation is in the packages below {@code internal}; to understand it, read {@code internal.cache} first.
 */
@NullMarked
package dev.lockstep.readthrough;

import org.jspecify.annotations.NullMarked;
