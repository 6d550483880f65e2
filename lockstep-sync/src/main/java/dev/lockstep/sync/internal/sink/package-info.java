/**
 * The target: its primaries, its owner, and its records of a copy.
 *
 * <p>Knows nothing of the source. It is not named {@code target}, because Maven and common Git ignore rules take such a folder for
 * build output.
 */
@NullMarked
package dev.lockstep.sync.internal.sink;

import org.jspecify.annotations.NullMarked;
