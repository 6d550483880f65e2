/** Read-only connections to the servers of one side, and the pace at which they are asked. */
@NullMarked
package dev.lockstep.sync.internal.verify.side;

import org.jspecify.annotations.NullMarked;
