/**
 * Finds the keys of both sides, and passes them on in batches.
 *
 * <p>The <em>quick pass</em> proves small keys equal by the bytes of their replies, without decoding them.
 */
@NullMarked
package dev.lockstep.sync.internal.verify.scan;

import org.jspecify.annotations.NullMarked;
