/**
 * The life cycle of a copy: startup, and the cut-over that stops the source's writes, verifies the target and hands it to the application.
 */
@NullMarked
package dev.lockstep.sync.internal.copy.cutover;

import org.jspecify.annotations.NullMarked;
