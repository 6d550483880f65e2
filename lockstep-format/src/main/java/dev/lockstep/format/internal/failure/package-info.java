/**
 * The exceptions of a copy, by their remedy: a retry, the repair of one key, a new full copy, or an operator.
 *
 * <p>Knows only the exception of the API.
 */
@NullMarked
package dev.lockstep.format.internal.failure;

import org.jspecify.annotations.NullMarked;
