/** Encodes keys and values for Redis. A change that makes writers miss the keys of another build needs a new format number. */
@NullMarked
package dev.lockstep.readthrough.internal.cache.format;

import org.jspecify.annotations.NullMarked;
