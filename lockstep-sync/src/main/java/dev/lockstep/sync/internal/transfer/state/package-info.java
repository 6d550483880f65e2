/**
 * The target of a copy: the connections to its primaries, the lease that admits one writer, and the progress records stored in it.
 *
 * <p>Does not depend on the source.
 */
@NullMarked
package dev.lockstep.sync.internal.transfer.state;

import org.jspecify.annotations.NullMarked;
