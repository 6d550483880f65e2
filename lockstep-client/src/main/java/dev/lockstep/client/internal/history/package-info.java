/**
 * Tracks the replication positions that each session has seen, and whether they survive failovers. Performs no I/O. Start at
 * {@code ReadFloor}.
 */
@NullMarked
package dev.lockstep.client.internal.history;

import org.jspecify.annotations.NullMarked;
