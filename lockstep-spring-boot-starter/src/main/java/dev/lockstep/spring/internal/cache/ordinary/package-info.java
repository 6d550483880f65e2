/**
 * Ordinary caches. A {@code LockstepCache} checks its near cache and then Redis, unless {@code OutageTracker} knows that the shard is
 * unreachable. On a miss Spring runs the method and puts the result. With {@code sync = true}, {@code SharedLoads} lets only one caller run
 * it. The terms:
 *
 * <ul>
 *   <li>A <em>scope</em> is all entries of one cache under one key prefix.
 *   <li>A <em>fill</em> is a write that stores a loaded value. An <em>update</em> is any other put, or an eviction.
 *   <li>During an outage, writes are <em>deferred</em>: they are not sent, and their keys are marked <em>dirty</em>, since Redis may keep
 *       older values. The <em>repair</em> deletes the dirty keys when the shard is back.
 * </ul>
 */
@NullMarked
package dev.lockstep.spring.internal.cache.ordinary;

import org.jspecify.annotations.NullMarked;
