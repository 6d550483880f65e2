/**
 * An in-process cache of Redis values, bounded in size and age, that keeps the consistency level of its view.
 *
 * <p>Start at {@link dev.lockstep.nearcache.NearCache}. This module handles eviction; {@link dev.lockstep.client.TrackedReads} in
 * lockstep-client decides whether an entry is still valid.
 */
@NullMarked
package dev.lockstep.nearcache;

import org.jspecify.annotations.NullMarked;
