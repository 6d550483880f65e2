/**
 * Spring caches that are kept consistent with a database. They adapt {@code lockstep-readthrough}, whose package
 * {@code internal.cache} defines its terms. A <em>group</em> is the set of caches that one configured name or pattern covers.
 *
 * <p>A <em>load</em> is the run of a cached method after a miss. A connection is <em>bound</em> if Spring has bound it to the thread;
 * <em>watched</em> if a proxy reports its statements to the thread's loads; and <em>enlisted</em> if it was already in a transaction when
 * the pool returned it. An <em>external</em> transaction is one that Spring does not manage, and an <em>idle</em> one has run no statement.
 *
 * <ol>
 *   <li>{@code CacheAdvisorPostProcessor} wraps a {@code @Cacheable} method, and begins a {@code CachedCall} for the thread.
 *   <li>Spring's interceptor calls {@code DatabaseCache}, which looks the key up in a {@code ReadThrough}. A hit ends the call.
 *   <li>On a miss the call gets a {@code PendingLoad}, which holds the right to fill the key. Spring runs the method, while
 *       {@code DataSourceWatcher} and {@code CommitHook} report its connections and transactions to that load.
 *   <li>Spring puts the result. The load fills the key only if the value is committed and came from the primary.
 * </ol>
 *
 * <p>{@code @CacheEvict} and {@code @CachePut} add their keys to {@code TransactionChanges}, which {@code CommitHook} invalidates just
 * before the commit. <em>Plain</em> entries, such as {@code prices::17}, are those of Spring's ordinary cache of the same name. During a
 * migration, evictions remove them too: at the level <em>prepare</em>, where they still serve reads, and then with the setting rollout.
 */
@NullMarked
package dev.lockstep.spring.internal.database;

import org.jspecify.annotations.NullMarked;
