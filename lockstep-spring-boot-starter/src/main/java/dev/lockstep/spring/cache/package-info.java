/**
 * Spring's cache annotations on caches in Redis, with optional near caches.
 *
 * <p>{@code CacheManagerPostProcessor} gives each Redis cache manager a {@code CacheExtender}, which replaces the caches that the
 * manager creates. A database cache continues in
 * {@link dev.lockstep.spring.database}. Any other is a {@code LockstepCache}: it checks {@code NearValues} and then
 * Redis, unless {@code Outages} knows that the shard is away. On a miss Spring runs the method and puts the result.
 * With {@code sync = true}, {@code SharedLoads} lets only one caller run it.
 */
@NullMarked
package dev.lockstep.spring.cache;

import org.jspecify.annotations.NullMarked;
