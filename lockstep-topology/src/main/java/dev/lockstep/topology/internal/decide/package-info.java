/**
 * Decides from the servers' replies which node is the primary, which node owns each slot, and which replicas are usable. It
 * does no I/O and reads no clock.
 */
@NullMarked
package dev.lockstep.topology.internal.decide;

import org.jspecify.annotations.NullMarked;
