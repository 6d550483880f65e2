/** The write path: before a transaction commits, takes the database locks of the changed keys and deletes those keys in Redis. */
@NullMarked
package dev.lockstep.readthrough.internal.cache.write;

import org.jspecify.annotations.NullMarked;
