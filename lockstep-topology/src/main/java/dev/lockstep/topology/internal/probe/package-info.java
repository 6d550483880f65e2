/** Polls individual data nodes and sentinels, keeps the last reply of each, and sets the polling intervals. */
@NullMarked
package dev.lockstep.topology.internal.probe;

import org.jspecify.annotations.NullMarked;
