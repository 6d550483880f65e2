/** Redis keys as bytes: slots, hashing, display, glob patterns and name mapping. Independent of commands. */
@NullMarked
package dev.lockstep.format.internal.key;

import org.jspecify.annotations.NullMarked;
