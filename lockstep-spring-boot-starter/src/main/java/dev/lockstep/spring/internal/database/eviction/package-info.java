/** Evicts from database caches at the right time: before the commit, after it, or at the end of a call. */
@NullMarked
package dev.lockstep.spring.internal.database.eviction;

import org.jspecify.annotations.NullMarked;
