/**
 * Ordinary caches. A {@code LockstepCache} checks its near cache and then Redis, unless {@code OutageTracker} knows that the shard is
 * unreachable. On a miss Spring runs the method and puts the result. With {@code sync = true}, {@code SharedLoads} lets only one caller run
 * it.
 */
@NullMarked
package dev.lockstep.spring.internal.cache.ordinary;

import org.jspecify.annotations.NullMarked;
