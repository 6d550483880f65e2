/**
 * The client's external dependencies: clock, sockets, topology and listeners. The simulation tests replace all of them. Start at
 * {@code Environment}.
 */
@NullMarked
package dev.lockstep.client.internal.runtime;

import org.jspecify.annotations.NullMarked;
