/**
 * The outside world as the client sees it: the clock, the sockets, the topology and the listeners. The simulation replaces all of
 * these. Begin at {@code Environment}.
 */
@NullMarked
package dev.lockstep.client.internal.runtime;

import org.jspecify.annotations.NullMarked;
