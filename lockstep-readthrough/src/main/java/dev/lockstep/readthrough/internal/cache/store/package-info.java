/** The Redis keys of a cache, and the commands and scripts that read, replace and delete them. */
@NullMarked
package dev.lockstep.readthrough.internal.cache.store;

import org.jspecify.annotations.NullMarked;
