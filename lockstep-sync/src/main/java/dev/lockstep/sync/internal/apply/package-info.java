/**
 * Applies the snapshot and the stream to the target: each change exactly once.
 *
 * <p>Knows which keys are in doubt, and copies them one by one. Does not know why a copy begins or ends.
 */
@NullMarked
package dev.lockstep.sync.internal.apply;

import org.jspecify.annotations.NullMarked;
