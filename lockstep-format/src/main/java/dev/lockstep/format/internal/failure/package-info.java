/**
 * The exceptions of a copy, by their remedy: a retry, the repair of one key, a new full copy, or an operator. The formats throw them too.
 */
@NullMarked
package dev.lockstep.format.internal.failure;

import org.jspecify.annotations.NullMarked;
