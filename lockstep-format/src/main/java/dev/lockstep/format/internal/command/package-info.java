/**
 * Parses a replication stream into commands and transactions, and decides how each is applied to the slots of a target. Independent of
 * connections and files.
 */
@NullMarked
package dev.lockstep.format.internal.command;

import org.jspecify.annotations.NullMarked;
