/**
 * Spring Cache on Redis, with optional in-process near caches and tolerance of outages.
 *
 * <p>{@code CacheManagerPostProcessor} gives each Redis cache manager a {@code CacheExtender}, which replaces the caches that the manager
 * creates. Caches that are kept consistent with a database are in {@link dev.lockstep.spring.database}. Any other is a
 * {@code LockstepCache}: it checks its near cache and then Redis, unless {@code OutageTracker} knows that the shard is unreachable. On a
 * miss Spring runs the method and puts the result. With {@code sync = true}, {@code SharedLoads} lets only one caller run it.
 */
@NullMarked
package dev.lockstep.spring.internal.cache;

import org.jspecify.annotations.NullMarked;
