/**
 * Parses a replication stream into commands and transactions, and decides how each is applied to the slots of a target. Independent of
 * connections and files.
 *
 * <p>A <em>unit</em> is a single command or a whole transaction of a stream, and is applied as a whole.
 */
@NullMarked
package dev.lockstep.format.internal.command;

import org.jspecify.annotations.NullMarked;
