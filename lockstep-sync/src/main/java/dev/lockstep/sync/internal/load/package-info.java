/** Loads the files of servers into a target. */
@NullMarked
package dev.lockstep.sync.internal.load;

import org.jspecify.annotations.NullMarked;
