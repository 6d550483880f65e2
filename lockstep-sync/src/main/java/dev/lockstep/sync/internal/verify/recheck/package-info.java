/**
 * Decides when a match or a difference counts while the source is written to, and explains the differences.
 *
 * <p>A <em>suspect</em> is a key that has differed or changed. It is read again until it has a verdict.
 */
@NullMarked
package dev.lockstep.sync.internal.verify.recheck;

import org.jspecify.annotations.NullMarked;
