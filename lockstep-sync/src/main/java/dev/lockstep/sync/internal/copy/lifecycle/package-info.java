/**
 * Starts a copy, prepares its target, and keeps it running. {@link dev.lockstep.sync.internal.copy.lifecycle.RunningCopy} is the place to
 * begin reading.
 *
 * <p>A lease in the target admits one writing process. Several processes, the members, may share a copy: each has its own lease, and takes
 * the slots that a stored assignment gives it. The target also stores the records, from which a restarted copy resumes.
 */
@NullMarked
package dev.lockstep.sync.internal.copy.lifecycle;

import org.jspecify.annotations.NullMarked;
