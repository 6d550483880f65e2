/** Time series of a deployment's node states, lag and key counts, and the detection of data loss from successive samples. */
@NullMarked
package dev.lockstep.watch.internal.history;

import org.jspecify.annotations.NullMarked;
