/** Loads RDB and AOF files, including those of a backup, into a target deployment. */
@NullMarked
package dev.lockstep.sync.internal.backup.load;

import org.jspecify.annotations.NullMarked;
