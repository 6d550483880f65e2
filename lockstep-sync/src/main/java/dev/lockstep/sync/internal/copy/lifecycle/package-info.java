/**
 * Starts a copy, prepares its target, and keeps it running. {@link dev.lockstep.sync.internal.copy.lifecycle.RunningCopy} is the place to
 * begin reading.
 */
@NullMarked
package dev.lockstep.sync.internal.copy.lifecycle;

import org.jspecify.annotations.NullMarked;
