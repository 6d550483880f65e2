/**
 * The only way to a server. A {@link dev.lockstep.sync.internal.server.ServerAccess} knows a deployment, and opens connections to its
 * nodes.
 *
 * <p>Does not know whether the server belongs to the source or to the target.
 */
@NullMarked
package dev.lockstep.sync.internal.server;

import org.jspecify.annotations.NullMarked;
