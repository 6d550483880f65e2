/**
 * Connections to Redis servers, for all other packages. A {@link dev.lockstep.sync.internal.transfer.server.ServerAccess} tracks a deployment's
 * topology, and opens connections to its nodes.
 *
 * <p>Does not know whether a server belongs to the source or to the target.
 */
@NullMarked
package dev.lockstep.sync.internal.transfer.server;

import org.jspecify.annotations.NullMarked;
