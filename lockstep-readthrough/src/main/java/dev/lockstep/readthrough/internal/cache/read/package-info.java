/**
 * The read path: looks a key up in the near cache and in Redis, loads a miss from the database, and refreshes values before they expire.
 */
@NullMarked
package dev.lockstep.readthrough.internal.cache.read;

import org.jspecify.annotations.NullMarked;
