/**
 * Ends a copy, so that the application can switch from the source to the target.
 *
 * <p>A <em>cut-over</em> stops the source's writes, verifies the target, and ends the copy. Its last step, the <em>hand-over</em>, replaces
 * the copy's state in the target with a mark. Among members, member 0 is the <em>leader</em>, and the others are its <em>followers</em>.
 * {@link dev.lockstep.sync.internal.copy.cutover.CutOverCoordinator} is the place to begin reading.
 */
@NullMarked
package dev.lockstep.sync.internal.copy.cutover;

import org.jspecify.annotations.NullMarked;
