/** Ends a copy whose source is gone, and hands its target to the application. */
@NullMarked
package dev.lockstep.sync.internal.copy.promotion;

import org.jspecify.annotations.NullMarked;
