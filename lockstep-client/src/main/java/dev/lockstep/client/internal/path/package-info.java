/**
 * Turns the commands of a view, a batch or an exclusive connection into calls. Knows nothing of links or positions, except for an
 * exclusive connection, which has no lane. Begin at {@code CommandPath}.
 */
@NullMarked
package dev.lockstep.client.internal.path;

import org.jspecify.annotations.NullMarked;
