/**
 * Invalidation by the database's change log, for writers that do not tell the cache.
 *
 * <ul>
 *   <li>The <em>change log</em> is PostgreSQL's WAL or MySQL's binlog. A <em>follower</em> is a process that reads it, and deletes the keys
 *       and tokens of changed rows.
 *   <li>The <em>bound</em> is how long after a commit a followed cache may return an older value.
 *   <li>A follower writes a <em>heartbeat</em> to the database. Reading it back is the <em>proof</em> that it has missed no change. Values
 *       carry a <em>proof token</em>, which expires within the bound unless a proof extends it.
 *   <li>A <em>rule</em> says which keys a changed row invalidates: {@code offer(product_id)} the key in that column, {@code offer(*)} the
 *       whole cache. A <em>pattern</em>, such as {@code tenant_*.offer}, names many tables. The <em>wildcard</em> is what its * matches.
 *   <li>With {@code follow=auto}, a <em>plan</em> predicts the rows from a method's arguments, and the statements of each load verify it.
 *   <li>A <em>gap</em> is a change that the reader cannot interpret, such as DDL. It ends the reader, and clears its caches.
 *   <li>The <em>set-up</em> is what the server must allow. Its check only collects <em>problems</em>, and SQL that fixes them.
 * </ul>
 */
@NullMarked
package dev.lockstep.readthrough.internal.follow;

import org.jspecify.annotations.NullMarked;
