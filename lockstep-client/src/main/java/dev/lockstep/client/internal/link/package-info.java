/**
 * One connection to one server, and what all lanes share. Knows no lane. Begin at {@code NodeLink}.
 */
@NullMarked
package dev.lockstep.client.internal.link;

import org.jspecify.annotations.NullMarked;
