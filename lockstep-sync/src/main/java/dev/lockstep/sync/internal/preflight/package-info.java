/**
 * Checks both sides before a copy begins, and changes nothing.
 */
@NullMarked
package dev.lockstep.sync.internal.preflight;

import org.jspecify.annotations.NullMarked;
