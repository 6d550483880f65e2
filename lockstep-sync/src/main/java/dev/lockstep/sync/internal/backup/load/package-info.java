/**
 * Loads RDB and AOF files, including those of a backup, into a target deployment. {@code LoadRun} is the place to begin reading.
 *
 * <p>The files are grouped by the <em>server</em> that wrote them. A <em>unit</em> is a command or a transaction. The <em>selection</em>
 * says which keys are loaded, and under which names. A <em>dry run</em> first reads all files and makes the same decisions, but writes
 * nothing. The option {@code --existing} says what happens to keys that the target already has: FAIL refuses to load, KEEP adds only the
 * missing keys, REPLACE deletes the selected keys first, and WIPE deletes all keys first.
 *
 * <p>A <em>staged</em> key is built under a temporary name, and <em>published</em> by a rename. A <em>provisional</em> expiry time lies far
 * in the future, so that no key vanishes before its later commands are replayed; the load sets the real times at its end.
 *
 * <p>A <em>copy</em> is a run of the command {@code sync}. The <em>records connection</em> leads to the primary that holds Lockstep's own
 * keys. Long operations report a progress of 0 bytes, which gives the load a chance to abort.
 */
@NullMarked
package dev.lockstep.sync.internal.backup.load;

import org.jspecify.annotations.NullMarked;
