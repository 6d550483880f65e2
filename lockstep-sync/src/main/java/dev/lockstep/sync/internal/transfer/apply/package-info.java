/**
 * Writes snapshots, values and commands to a target deployment. Shared by live copies and file loads, and independent of where the data
 * comes from.
 */
@NullMarked
package dev.lockstep.sync.internal.transfer.apply;

import org.jspecify.annotations.NullMarked;
