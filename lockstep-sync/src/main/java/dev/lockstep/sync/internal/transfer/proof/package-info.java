/** The contract between a live copy and the comparison before its cut-over, which do not name each other. */
@NullMarked
package dev.lockstep.sync.internal.transfer.proof;

import org.jspecify.annotations.NullMarked;
