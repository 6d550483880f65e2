/**
 * The cache: reads, writes and their consistency protocol. It works without the other half, {@code follow}. To understand it, read {@code
 * protocol} first.
 *
 * <ul>
 *   <li>A <em>never-older</em> cache is invalidated before each commit, and returns no value older than the last one. A <em>soon-equal</em>
 *       cache is invalidated after the commit, and keeps no state in the database.
 *   <li>The <em>gate</em> is the row of {@code lockstep_gate}. For each range of Redis slots it holds the replication ID of the primary
 *       that readers trust, and a random <em>epoch ID</em> that valid entries carry. A range without a replication ID is <em>closed</em>:
 *       readers bypass Redis.
 *   <li>A <em>snapshot</em> is the gate as a process last read it. A <em>reset</em> gives all slots new epoch IDs, which empties the
 *       caches.
 *   <li>A <em>claim</em> is the placeholder that a reader sets at a key while it loads the value.
 *   <li>A <em>namespace</em> is a part of a cache with its own key prefix. Its <em>generation token</em> is a random ID in Redis that each
 *       of its values carries, so deleting the token clears the namespace. A value may also carry the tokens of <em>parents</em>: enclosing
 *       namespaces, tables or rows.
 *   <li>A <em>fingerprint</em> is stored with a value. It tells apart keys with the same Redis name, and holds the parents' tokens.
 *   <li>A <em>near cache</em> keeps copies of entries in the JVM. Its <em>lease</em> is how long a copy may outlive a deletion, and so how
 *       long writers wait.
 *   <li>A <em>label</em> in a fingerprint names the parents' tokens, if they were chosen from the SQL statements of the value's load.
 *   <li>A <em>format</em> is a Lockstep version's way to name keys and locks. Processes of different formats miss each other's evictions.
 *   <li>A <em>stale read</em> returns a cached value while the database is down, going by the last snapshot. A token that would expire
 *       meanwhile is <em>retired</em>: it stays at its key, in a form that only stale reads accept.
 * </ul>
 */
@NullMarked
package dev.lockstep.readthrough.internal.cache;

import org.jspecify.annotations.NullMarked;
