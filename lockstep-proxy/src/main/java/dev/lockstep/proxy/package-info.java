/**
 * A TCP proxy that leads each connection to the verified primary. Begin with {@link dev.lockstep.proxy.Proxy}.
 *
 * <p>One event loop owns all connections and the state of all package-private classes.
 *
 * <p>This module serves the {@code lockstep} command, and has no Java API. Any release may change its types.
 */
@NullMarked
package dev.lockstep.proxy;

import org.jspecify.annotations.NullMarked;
