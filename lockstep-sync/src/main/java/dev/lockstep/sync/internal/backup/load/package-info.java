/**
 * Loads RDB and AOF files, including those of a backup, into a target deployment. {@code LoadRun} is the place to begin reading.
 *
 * <p>A <em>staged</em> key is built under a temporary name, and <em>published</em> by a rename. A <em>provisional</em> expiry time lies far
 * in the future, so that no key vanishes before its later commands are replayed; the load sets the real times at its end.
 */
@NullMarked
package dev.lockstep.sync.internal.backup.load;

import org.jspecify.annotations.NullMarked;
