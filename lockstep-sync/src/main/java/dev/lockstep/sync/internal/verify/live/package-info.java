/** The comparison before a cut-over. It compares each key again after each change, so that writes are paused only for the last changes. */
@NullMarked
package dev.lockstep.sync.internal.verify.live;

import org.jspecify.annotations.NullMarked;
