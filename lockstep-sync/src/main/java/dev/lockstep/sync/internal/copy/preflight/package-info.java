/**
 * Checks both sides before a copy begins, and changes nothing.
 */
@NullMarked
package dev.lockstep.sync.internal.copy.preflight;

import org.jspecify.annotations.NullMarked;
