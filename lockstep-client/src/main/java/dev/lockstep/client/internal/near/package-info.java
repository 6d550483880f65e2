/**
 * The lane on which a primary sends invalidations to near caches. Knows nothing of the cached values. Begin at {@code TrackedLane}.
 */
@NullMarked
package dev.lockstep.client.internal.near;

import org.jspecify.annotations.NullMarked;
