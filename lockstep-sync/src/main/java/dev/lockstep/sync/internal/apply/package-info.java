/**
 * Puts snapshots, values and commands into a target, for copies and for loads.
 *
 * <p>Does not know where they come from.
 */
@NullMarked
package dev.lockstep.sync.internal.apply;

import org.jspecify.annotations.NullMarked;
