/** Checks that a JDBC connection leads to the database's primary, so that a stale read from a replica or a former primary is not cached. */
@NullMarked
package dev.lockstep.readthrough.internal.cache.primary;

import org.jspecify.annotations.NullMarked;
