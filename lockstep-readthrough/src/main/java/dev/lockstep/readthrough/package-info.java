/**
 * A cache beside a database that is never older than the database, also through failovers.
 *
 * <p>Start with {@link dev.lockstep.readthrough.CachedDatabase}, which creates each {@link dev.lockstep.readthrough.ReadThrough}. The
 * implementation is in the packages below {@code internal}; to understand it, read {@code internal.protocol} first.
 */
@NullMarked
package dev.lockstep.readthrough;

import org.jspecify.annotations.NullMarked;
