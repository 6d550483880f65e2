/**
 * Ends a copy, so that the application can switch from the source to the target.
 *
 * <p>A <em>cut-over</em> stops the source's writes, verifies the target, and ends the copy. Its last step, the <em>hand-over</em>, replaces
 * the copy's state in the target with a mark. Among members, member 0 is the <em>leader</em>, and the others are its <em>followers</em>.
 * {@link dev.lockstep.sync.internal.copy.cutover.CutOverCoordinator} is the place to begin reading.
 *
 * <ul>
 *   <li>The <em>early comparison</em> checks all keys while writes continue, and tracks the keys that change. Only those are left to
 *       compare during the downtime. A failover of the source or a transient failure of the copy <em>invalidates</em> it.
 *   <li>Writes stop in one of three modes. PAUSE: by CLIENT PAUSE. STOPPED: the operator has already stopped the writers, and any write
 *       aborts the cut-over. ASK: the operator is prompted to stop them, and any write leads back to waiting for that.
 *   <li>Afterwards the source is <em>closed</em>: it rejects writes until the operator reopens it. A pause may also be <em>held</em>: it
 *       goes on for a time, in which the application switches.
 * </ul>
 */
@NullMarked
package dev.lockstep.sync.internal.copy.cutover;

import org.jspecify.annotations.NullMarked;
